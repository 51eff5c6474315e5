"""What the status and the plugin tell users about a sealed cluster."""

from etcd_operator.record.seal import Seal
from etcd_operator.resources.ownership import UNDO_SEAL


def undo_command(namespace: str, name: str, seal: Seal) -> str:
    """Return the command that lets the cluster serve again."""
    return f"kubectl -n {namespace} annotate --overwrite etcd {name} {UNDO_SEAL}={seal.id}"


def sealed_advice(namespace: str, name: str, seal: Seal) -> str:
    """Return what a user can do with a sealed cluster, for anyone who is about to recover it."""
    return (
        f"{name} is sealed, so another cluster may have newer data and be serving clients. To bring that "
        f'data back, run `kubectl etcd move` there, or apply an EtcdRestore with replacesSeal: "{seal.id}". If no '
        f"other cluster has served, undo the seal with `kubectl etcd seal {name} -n {namespace} --undo`, which checks "
        f"the destination first. Without that check: {undo_command(namespace, name, seal)}"
    )
