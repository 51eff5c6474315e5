"""Compiles the parts of etcd's API and log format that the project uses: `python tests/compile_proto.py`.

A unit test checks that the committed modules are up to date.
"""

import sys
from pathlib import Path

from grpc_tools import protoc

ROOT = Path(__file__).resolve().parent.parent
PROTOS = {".": "etcd_operator/etcd/rpc.proto", "backup": "etcd_backup/wal.proto"}
"""By the folder from which their package is imported."""

COMPILED = tuple(
    str(Path(folder, proto.replace(".proto", ending)))
    for folder, proto in PROTOS.items()
    for ending in ("_pb2.py", "_pb2.pyi")
)


def compile_proto(into: Path) -> None:
    """Write the modules in `COMPILED` below the directory `into`. Raises ValueError if protoc rejects the file.

    protobuf registers the file globally under its path in the repository, so no other "rpc.proto" collides with it.
    """
    for folder, proto in PROTOS.items():
        out = into / folder
        out.mkdir(exist_ok=True)
        if protoc.main(["protoc", f"-I{ROOT / folder}", f"--python_out={out}", f"--pyi_out={out}", proto]):
            raise ValueError(f"protoc rejected {proto}; see its message above")


if __name__ == "__main__":
    compile_proto(ROOT)
    sys.stdout.write(f"Wrote {', '.join(COMPILED)}\n")
