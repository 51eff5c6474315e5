"""Secrets as openssl, Vault, cfssl and Windows produce them. openssl writes all of them, in those tools' layouts."""

import base64
import json
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path

HOST = "orders.shop.svc"
BOM = b"\xef\xbb\xbf"
CA = ("basicConstraints=critical,CA:TRUE",)
SAN = f"subjectAltName=DNS:{HOST}"
P256, RSA = "ecparam -name prime256v1 -genkey -noout", "genrsa 2048"
P384, P521, SECP256K1, P224 = (
    P256.replace("prime256v1", name) for name in ("secp384r1", "secp521r1", "secp256k1", "secp224r1")
)
ED25519 = "genpkey -algorithm ed25519"
PSS = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"


def openssl(line, **files):
    """Return the output of a command line, which can read `files` by their names."""
    with tempfile.TemporaryDirectory() as folder:
        for name, content in files.items():
            Path(folder, name).write_bytes(content)
        done = subprocess.run(["openssl", *line.split()], cwd=folder, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


@dataclass(frozen=True)
class Files:
    """The keys tls.crt, tls.key and ca.crt of a Secret."""

    crt: bytes
    key: bytes
    ca: bytes = b""


@cache
def issued(name, extensions=CA, *, by=None, key=P256, options=""):
    """Return a certificate with its intermediates and its root. `key` is a command that creates one, or a key."""
    pem = key if isinstance(key, bytes) else openssl(key)
    request = openssl(f"req -new -key key -subj /CN={name}", key=pem)
    signer = "-signkey key" if by is None else "-CA issuer -CAkey signer"
    line = f"x509 -req -in request {signer} -days 90 {'-extfile extensions' * bool(extensions)} {options}"
    files = {} if by is None else {"issuer": by.crt, "signer": by.key}
    crt = openssl(line, request=request, key=pem, extensions="\n".join(extensions).encode(), **files)
    return Files(crt, pem, crt) if by is None else Files(crt + (b"" if by.crt == by.ca else by.crt), pem, by.ca)


def root(*extensions, **more):
    return issued("root", (*CA, *extensions), **more)


def middle(*extensions, by=None, **more):
    return issued("middle", (*CA, *extensions), by=by or root(), **more)


def server(*extensions, by=None, names=SAN, **more):
    return issued("etcd", (names, *extensions), by=by or root(), **more)


def each_file(change, files=None):
    files = files or server(by=middle())
    return Files(change(files.crt), change(files.key), change(files.ca))


def with_key(line, key=P256):
    files = server(key=key)
    return replace(files, key=openssl(line, key=files.key))


def first(bundle):
    return openssl("x509 -in crt", crt=bundle)


def chained(crt=lambda files: files.crt, ca=lambda files: files.ca, key=lambda files: files.key):
    """Return a server certificate below an intermediate, with files that are computed from the usual ones."""
    files = server(by=middle())
    return Files(crt(files), key(files), ca(files))


def pkcs7(bundle, form="PEM"):
    return openssl(f"crl2pkcs7 -nocrl -certfile crt -outform {form}", crt=bundle)


def pfx(files):
    return openssl("pkcs12 -export -in crt -inkey key -passout pass:secret", crt=files.crt, key=files.key)


def from_pfx(part):
    return lambda files: openssl(f"pkcs12 -in pfx -passin pass:secret -nodes {part}", pfx=pfx(files))


def der(files):
    crt, ca = (openssl("x509 -in crt -outform DER", crt=each) for each in (files.crt, files.ca))
    return Files(crt, openssl("pkey -in key -outform DER", key=files.key), ca)


def constrained(constraints, *extensions, **more):
    return server(*extensions, by=middle(f"nameConstraints={constraints}"), **more)


def renewed_root(*extensions):
    """Return a root with the key and the subject of the usual one."""
    return root(*extensions, key=root().key).crt


def _team(*extensions, **more):
    return issued("team", (*CA, *extensions), by=more.pop("by", None) or root(), **more)


Forms = dict[str, Callable[[], Files]]

ENCODINGS: Forms = {
    "Windows: CRLF": lambda: each_file(lambda pem: pem.replace(b"\n", b"\r\n")),
    "Windows: a byte order mark": lambda: each_file(lambda pem: BOM + pem),
    "Windows: a byte order mark in the key": lambda: chained(key=lambda files: BOM + files.key),
    "Windows: joined files with byte order marks": lambda: each_file(
        lambda pem: pem.replace(b"-----BEGIN", BOM + b"-----BEGIN")
    ),
    "Windows: UTF-16": lambda: each_file(lambda pem: pem.decode().replace("\n", "\r\n").encode("utf-16")),
    "Windows: DER": lambda: der(server()),
    "Windows: PKCS 7": lambda: chained(
        crt=lambda files: pkcs7(files.ca + files.crt), ca=lambda files: pkcs7(files.ca, "DER")
    ),
    "Windows: PKCS 7 labelled as a certificate": lambda: chained(
        crt=lambda files: pkcs7(files.crt).replace(b"PKCS7-", b"CERTIFICATE-")
    ),
    "Windows: converted from PKCS 12": lambda: chained(crt=from_pfx("-nokeys"), key=from_pfx("-nocerts")),
    "Vault: no final line break": lambda: each_file(bytes.strip),
    "Vault: joined without a line break": lambda: each_file(lambda pem: pem.replace(b"-\n-", b"--")),
    "Vault: pem_bundle": lambda: chained(
        crt=lambda files: files.key + files.crt, key=lambda files: files.key + files.crt
    ),
    "Vault: the intermediate in ca.crt": lambda: chained(
        crt=lambda files: first(files.crt), ca=lambda files: middle().crt + files.ca
    ),
    "Vault: base64 of DER": lambda: each_file(base64.b64encode, der(server())),
    "cfssl: a string from its JSON": lambda: each_file(lambda pem: json.dumps(pem.decode()).encode()),
    "openssl: EC PARAMETERS before the key": lambda: server(key=P256.removesuffix(" -noout")),
    "openssl: text before the certificate": lambda: replace(
        server(), crt=openssl("x509 -in crt -text", crt=server().crt)
    ),
    "openssl: TRUSTED CERTIFICATE": lambda: chained(
        ca=lambda files: openssl("x509 -in crt -addtrust serverAuth", crt=files.ca)
    ),
    "openssl: PKCS 8": lambda: with_key("pkey -in key"),
    "openssl: PKCS 1": lambda: with_key("rsa -in key -traditional", RSA),
    "openssl: explicit parameters in the key": lambda: with_key("ec -in key -param_enc explicit"),
    "openssl: a compressed point in the key": lambda: with_key("ec -in key -conv_form compressed"),
    "a key with the label of another format": lambda: chained(
        key=lambda files: files.key.replace(b"EC PRIVATE", b"PRIVATE")
    ),
    "indented": lambda: each_file(lambda pem: b"  " + pem.replace(b"\n", b"\n  ")),
    "on one line": lambda: each_file(lambda pem: pem.replace(b"\n", b" ")),
    "base64 twice": lambda: each_file(base64.b64encode),
    "the root first": lambda: chained(crt=lambda files: files.ca + middle().crt + first(files.crt)),
    "other and expired roots": lambda: chained(
        ca=lambda files: issued("other").crt + root(key=root().key, options="-days -1").crt + files.ca
    ),
}
"""Forms of a good certificate. etcd reads some only after they are re-encoded."""

UNREADABLE: dict[str, tuple[Callable[[], Files], str]] = {
    "an encrypted key": (lambda: with_key("pkey -in key -aes256 -passout pass:secret"), "tls.key .* encrypted"),
    "an encrypted key in PKCS 1": (
        lambda: with_key("rsa -in key -traditional -aes256 -passout pass:secret", RSA),
        "tls.key .* encrypted",
    ),
    "Windows: PKCS 12": (lambda: chained(crt=pfx, key=pfx), "PKCS 12"),
    "a public key": (lambda: with_key("pkey -in key -pubout"), "tls.key .* no private key"),
    "a request": (
        lambda: replace(server(), crt=openssl("req -new -key key -subj /CN=etcd", key=server().key)),
        "request",
    ),
    "a key that is cut off": (lambda: chained(key=lambda files: files.key[:100]), "tls.key .* cut off"),
    "an empty key": (lambda: chained(key=lambda _: b""), "tls.key .* empty"),
    "swapped files": (
        lambda: chained(crt=lambda files: files.key, key=lambda files: files.crt),
        "tls.crt .* no certificate",
    ),
    "another key": (lambda: chained(key=lambda _: root().key), "another certificate"),
}
"""Forms that nothing can repair, with the cause that the operator gives."""

SERVERS: Forms = {
    "P-256": server,
    "P-384": lambda: server(key=P384),
    "P-521": lambda: server(key=P521),
    "P-224": lambda: server(key=P224),
    "secp256k1": lambda: server(key=SECP256K1),
    "Ed25519": lambda: server(key=ED25519),
    "RSA 512": lambda: server(key="genrsa 512"),
    "RSA 1024": lambda: server(key="genrsa 1024"),
    "RSA 2048": lambda: server(key=RSA),
    "RSA with exponent 3": lambda: server(key="genrsa -3 2048"),
    "an RSA-PSS key": lambda: server(key="genpkey -algorithm RSA-PSS"),
    "explicit curve parameters": lambda: server(key=f"{P256} -param_enc explicit"),
    "a compressed point": lambda: server(key=openssl("ec -in key -conv_form compressed", key=openssl(P256))),
    "signed with SHA-1": lambda: server(options="-sha1"),
    "signed with SHA-224": lambda: server(options="-sha224"),
    "signed with SHA-512": lambda: server(options="-sha512"),
    "signed with SHA3": lambda: server(by=root(key=RSA), options="-sha3-256"),
    "Windows: signed with RSA-PSS": lambda: server(by=root(key=RSA), options=f"{PSS}digest"),
    "signed with RSA-PSS and a long salt": lambda: server(by=root(key=RSA), options=f"{PSS}max"),
    "serial number 0": lambda: server(options="-set_serial 0"),
    "a negative serial number": lambda: server(options="-set_serial -5"),
    "a long serial number": lambda: server(options=f"-set_serial 0x{'7f' * 24}"),
    "expired": lambda: server(options="-days -1"),
    "a wildcard": lambda: server(names="subjectAltName=DNS:*.shop.svc"),
    "a wildcard for two labels": lambda: server(names="subjectAltName=DNS:*.svc"),
    "a partial wildcard": lambda: server(names="subjectAltName=DNS:ord*.shop.svc"),
    "capital letters": lambda: server(names=f"subjectAltName=DNS:{HOST.upper()}"),
    "a final dot": lambda: server(names=f"{SAN}."),
    "only a common name": lambda: issued(HOST, ("basicConstraints=CA:FALSE",), by=root()),
    "odd further names": lambda: server(
        names=f"{SAN},DNS:a_b,IP:::1,URI:spiffe://a/b,email:a@b,otherName:1.3.6.1.4.1.311.20.2.3;UTF8:a@b"
    ),
    "cfssl: its usages": lambda: server(
        "keyUsage=critical,digitalSignature,keyEncipherment", "extendedKeyUsage=serverAuth,clientAuth"
    ),
    "Vault: its usages": lambda: server(
        "keyUsage=critical,digitalSignature,keyEncipherment,keyAgreement", "extendedKeyUsage=serverAuth"
    ),
    "Windows: its template": lambda: server(
        "1.3.6.1.4.1.311.20.2=ASN1:BMP:WebServer", "crlDistributionPoints=URI:ldap:///CN=a%20b"
    ),
    "only for clients": lambda: server("extendedKeyUsage=clientAuth"),
    "for any usage": lambda: server("extendedKeyUsage=anyExtendedKeyUsage"),
    "a critical usage": lambda: server("extendedKeyUsage=critical,serverAuth"),
    "ECDSA only for key agreement": lambda: server("keyUsage=keyAgreement"),
    "RSA only for key encipherment": lambda: server("keyUsage=keyEncipherment", key=RSA),
    "RSA only for signing certificates": lambda: server("keyUsage=keyCertSign", key=RSA),
    "Netscape's type for clients": lambda: server("nsCertType=client"),
    "an unknown critical extension": lambda: server("1.2.3.4=critical,ASN1:NULL"),
    "a critical key identifier": lambda: server("subjectKeyIdentifier=critical,hash"),
    "no key identifiers": lambda: server("subjectKeyIdentifier=none", "authorityKeyIdentifier=none"),
    "marked as a CA": lambda: server(*CA),
    "self-signed": lambda: issued("etcd", (SAN,)),
    "self-signed with SHA-1": lambda: issued("etcd", (SAN,), options="-sha1"),
    "self-signed, and not for signing certificates": lambda: issued("etcd", (SAN, "keyUsage=digitalSignature")),
    "itself in ca.crt": lambda: replace(server(), ca=server().crt),
    "a root that is self-signed with SHA-1": lambda: server(by=root(key=RSA, options="-sha1")),
    "a root that is self-signed with MD5": lambda: server(by=root(key=RSA, options="-md5")),
    "a root of version 1": lambda: server(by=issued("root", ())),
    "a root without basic constraints": lambda: server(by=issued("root", ("subjectKeyIdentifier=hash",))),
    "a root with serial number 0": lambda: server(by=root(options="-set_serial 0")),
    "a root with a negative serial number": lambda: server(by=root(options="-set_serial -5")),
    "a root with RSA 1024": lambda: server(by=root(key="genrsa 1024")),
    "a root with P-521": lambda: server(by=root(key=P521)),
    "a root with P-224": lambda: server(by=root(key=P224)),
    "a root with Ed25519": lambda: server(by=root(key=ED25519)),
    "a root with Ed448": lambda: server(by=root(key="genpkey -algorithm ed448")),
    "a root with secp256k1": lambda: server(by=root(key=SECP256K1)),
    "a root only for clients": lambda: server(by=root("extendedKeyUsage=clientAuth")),
    "a root that may not sign": lambda: server(by=root("keyUsage=digitalSignature")),
    "an expired root": lambda: server(by=root(options="-days -1")),
    "another root of the same name": lambda: replace(server(), ca=root(key=P384).crt),
    "a renewed root": lambda: replace(server(), ca=renewed_root()),
    "a root with another key identifier": lambda: replace(server(), ca=renewed_root("subjectKeyIdentifier=0102")),
    "a root with another serial number than the named one": lambda: replace(
        server("authorityKeyIdentifier=keyid,issuer:always"), ca=renewed_root()
    ),
    "Vault: only the intermediate in ca.crt": lambda: chained(ca=lambda _: middle().crt),
    "a missing intermediate": lambda: chained(crt=lambda files: first(files.crt)),
    "an intermediate that is signed with SHA-1": lambda: server(by=middle(options="-sha1")),
    "an intermediate of version 1": lambda: server(by=issued("middle", (), by=root())),
    "an intermediate that is no CA": lambda: server(by=issued("middle", ("basicConstraints=CA:FALSE",), by=root())),
    "an intermediate only for clients": lambda: server(by=middle("extendedKeyUsage=clientAuth")),
    "an intermediate for any usage": lambda: server(by=middle("extendedKeyUsage=anyExtendedKeyUsage")),
    "an expired intermediate": lambda: server(by=middle(options="-days -1")),
    "a path that is too long": lambda: server(by=middle(by=issued("root", (f"{CA[0]},pathlen:0",)))),
    "a path of the allowed length": lambda: server(by=middle(by=issued("root", (f"{CA[0]},pathlen:1",)))),
    "a required policy that is missing": lambda: server(
        by=middle("certificatePolicies=1.2.3", "policyConstraints=requireExplicitPolicy:0")
    ),
    "a required policy": lambda: server(
        "certificatePolicies=1.2.3", by=middle("certificatePolicies=1.2.3", "policyConstraints=requireExplicitPolicy:0")
    ),
    "a permitted name": lambda: constrained("critical,permitted;DNS:svc"),
    "a permitted name, with a dot": lambda: constrained("critical,permitted;DNS:.svc"),
    "a further name that isn't permitted": lambda: constrained("permitted;DNS:svc", names=f"{SAN},DNS:localhost"),
    "an excluded name": lambda: constrained("excluded;DNS:shop.svc"),
    "a permitted address": lambda: constrained("permitted;IP:10.0.0.0/255.0.0.0", names=f"{SAN},IP:10.0.0.1"),
    "an address that isn't permitted": lambda: constrained(
        "permitted;IP:10.0.0.0/255.0.0.0", names=f"{SAN},IP:127.0.0.1"
    ),
    "constraints for addresses, and no address": lambda: constrained("permitted;IP:10.0.0.0/255.0.0.0"),
    "a permitted subject": lambda: constrained("permitted;dirName:tree\n[tree]\nCN=etcd"),
    "a subject that isn't permitted": lambda: constrained("permitted;dirName:tree\n[tree]\nCN=other"),
    "critical constraints for subjects": lambda: constrained("critical,permitted;dirName:tree\n[tree]\nCN=etcd"),
}
"""Server certificates in plain PEM, of which the real programs decide."""

CLIENT_CAS: Forms = {
    "self-signed": root,
    "self-signed with SHA-1": lambda: root(key=RSA, options="-sha1"),
    "of version 1": lambda: issued("root", ()),
    "without a key identifier": lambda: root("subjectKeyIdentifier=none", "authorityKeyIdentifier=none"),
    "P-521": lambda: root(key=P521),
    "Ed25519": lambda: root(key=ED25519),
    "RSA 1024": lambda: root(key="genrsa 1024"),
    "secp256k1": lambda: root(key=SECP256K1),
    "below a root": _team,
    "below an intermediate": lambda: _team(by=middle()),
    "below a root that is self-signed with SHA-1": lambda: _team(by=root(key=RSA, options="-sha1")),
    "with only the intermediate in ca.crt": lambda: replace(_team(by=middle()), ca=middle().crt),
    "with itself in ca.crt": lambda: replace(_team(), ca=_team().crt),
    "signed with SHA-1": lambda: _team(options="-sha1"),
    "only for servers": lambda: _team("extendedKeyUsage=serverAuth"),
    "for servers and clients": lambda: _team("extendedKeyUsage=serverAuth,clientAuth"),
    "below a root that allows no CA": lambda: _team(by=issued("root", (f"{CA[0]},pathlen:0",))),
    "only for a domain": lambda: _team("nameConstraints=permitted;DNS:example.com"),
}
"""Client CAs in plain PEM."""
