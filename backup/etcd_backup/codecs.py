"""Compression with zstd and encryption with age, as steps of a pipeline: standard formats, with their own tools."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

import pyrage

from etcd_backup.errors import DamagedError, InputError
from etcd_backup.pipeline import BLOCK, Blocks, Reader
from etcd_operator.agent_api.errors import ErrorCode

if sys.version_info >= (3, 14):
    from compression import zstd
else:
    from backports import zstd

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from etcd_backup.pipeline import Pipe

# Level 3 costs a quarter of the speed; zstd's own threads gain nothing beside the other steps.
_OPTIONS: dict[int, int] = {zstd.CompressionParameter.compression_level: 1, zstd.CompressionParameter.checksum_flag: 1}

_TRAILING = "the stored object continues after the end of the snapshot"
_WRONG_IDENTITY = "No matching keys found"


def compress(source: Pipe[bytes], sink: Pipe[bytes]) -> None:
    """Compress a stream."""
    compressor, blocks = zstd.ZstdCompressor(options=_OPTIONS), Blocks(sink)
    for block in source:
        blocks.write(compressor.compress(block))
    blocks.write(compressor.flush())
    blocks.end()


def decompress(source: Pipe[bytes], sink: Pipe[bytes]) -> None:
    """Decompress a stream; raises DamagedError if it is damaged, cut off, or followed by anything."""
    decompressor = zstd.ZstdDecompressor()
    for block in source:
        if decompressor.eof:
            raise DamagedError(_TRAILING)
        piece = block
        while True:
            try:
                content = decompressor.decompress(piece, max_length=BLOCK)
            except zstd.ZstdError as error:
                raise DamagedError(f"the stored object can't be decompressed: {error}") from error
            if content:
                sink.put(content)
            if decompressor.eof or decompressor.needs_input:
                break
            piece = b""
    if not decompressor.eof:
        raise DamagedError("the stored object is cut off")
    if decompressor.unused_data:
        raise DamagedError(_TRAILING)
    sink.end()


def encrypt(source: Pipe[bytes], sink: Pipe[bytes], recipients: Sequence[Any]) -> None:
    """Encrypt a stream for `recipients` (of `parse_recipients`)."""
    reader, blocks = Reader(source), Blocks(sink)
    try:
        pyrage.encrypt_io(reader, blocks, recipients)
    except (pyrage.EncryptError, OSError) as error:
        raise reader.failure or blocks.failure or error from error
    blocks.end()


def decrypt(source: Pipe[bytes], sink: Pipe[bytes], identities: Sequence[Any], recipients: Sequence[str]) -> None:
    """Decrypt a stream that is encrypted for `recipients` with any of `identities`.

    Raises InputError if none of them fits, and DamagedError if the content is damaged or cut off. What was handed on
    before that is genuine, but not complete.
    """
    reader, blocks = Reader(source), Blocks(sink)
    try:
        pyrage.decrypt_io(reader, blocks, identities)
    except (pyrage.DecryptError, OSError) as error:
        if failure := reader.failure or blocks.failure:
            raise failure from error
        if str(error) == _WRONG_IDENTITY and not _public_keys(identities) & set(recipients):
            raise InputError(
                "the backup is encrypted for other keys",
                "name the right file with --identity",
                ErrorCode.WRONG_IDENTITY,
            ) from error
        raise DamagedError(f"the stored object can't be decrypted: {error}") from error
    blocks.end()


def parse_recipients(keys: Sequence[str]) -> list[Any]:
    """Public keys, `age1…` or `ssh-…`; raises InputError for anything else."""
    return [_parse_recipient(key.strip()) for key in keys]


def new_identity() -> Any:
    """Create a private key."""
    return pyrage.x25519.Identity.generate()


def read_identities(file: Path) -> list[Any]:
    """Private keys from a file as `age-keygen` writes it, or from an SSH key; raises InputError without quoting it."""
    try:
        content = file.read_text()
    except (OSError, UnicodeDecodeError) as error:
        raise InputError(f"the identity file {file} can't be read: {error}") from error
    try:
        if "PRIVATE KEY-----" in content:
            return [pyrage.ssh.Identity.from_buffer(content.encode())]
        lines = [line.strip() for line in content.splitlines()]
        keys = [pyrage.x25519.Identity.from_str(line) for line in lines if line and not line.startswith("#")]
    except pyrage.IdentityError:
        keys = []
    if keys:
        return keys
    raise InputError(f"{file} has no private key: it needs a line AGE-SECRET-KEY-1…, as age-keygen writes it")


def _public_keys(identities: Sequence[Any]) -> set[str]:
    """The public keys of age's own identities; an SSH key doesn't give its one."""
    return {str(identity.to_public()) for identity in identities if isinstance(identity, pyrage.x25519.Identity)}


def _parse_recipient(key: str) -> Any:
    if key.startswith("AGE-SECRET-KEY-"):
        raise InputError(
            "a recipient is a private key, which you should treat as compromised",
            "pass the public one (age1…) to --recipient",
            ErrorCode.WRONG_RECIPIENT,
        )
    try:
        return (pyrage.ssh if key.startswith("ssh-") else pyrage.x25519).Recipient.from_str(key)
    except pyrage.RecipientError as error:
        raise InputError(f"{key!r} is not a public key of age (age1…) or SSH: {error}") from error
