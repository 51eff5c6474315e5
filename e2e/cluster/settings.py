"""The name and the addresses of the local cluster. Environment variables can change them."""

import os
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path

from e2e.cluster import cache

ZONES = ("a", "b", "c")


@dataclass(frozen=True, slots=True)
class Node:
    """A node of the cluster, which runs as a container."""

    name: str
    zone: str
    address: IPv4Address
    pods: IPv4Network
    control_plane: bool


@dataclass(frozen=True, slots=True)
class Settings:
    """The cluster's name and its three networks, which nothing else on this machine may use."""

    name: str
    node_network: IPv4Network  # /24: the Docker network of the nodes
    pods: IPv4Network  # /16: one /24 for each node
    services: IPv4Network  # /16

    @classmethod
    def from_environment(cls) -> "Settings":
        """Read LOCAL_CLUSTER_NAME, LOCAL_CLUSTER_MACHINES, LOCAL_CLUSTER_PODS and LOCAL_CLUSTER_SERVICES (CIDRs)."""
        return cls(
            name=os.environ.get("LOCAL_CLUSTER_NAME", "etcd-operator"),
            node_network=IPv4Network(os.environ.get("LOCAL_CLUSTER_MACHINES", "10.198.0.0/24")),
            pods=IPv4Network(os.environ.get("LOCAL_CLUSTER_PODS", "10.199.0.0/16")),
            services=IPv4Network(os.environ.get("LOCAL_CLUSTER_SERVICES", "10.200.0.0/16")),
        )

    def extra_cluster(self, number: int) -> "Settings":
        """Return the settings of an additional cluster. Extra cluster 1 uses 10.209.0.0 for 10.199.0.0, and so on."""

        def moved(network: IPv4Network) -> IPv4Network:
            return IPv4Network((network.network_address + number * 10 * 2**16, network.prefixlen))

        return Settings(f"{self.name}-extra{number}", moved(self.node_network), moved(self.pods), moved(self.services))

    @property
    def extra_clusters(self) -> list["Settings"]:
        """The settings of the additional clusters that exist."""
        folders = self.state.parent.glob(f"{self.name}-extra*")
        return [self.extra_cluster(int(folder.name.rpartition("extra")[2])) for folder in folders]

    @property
    def nodes(self) -> tuple[Node, ...]:
        """All nodes. The first one is the control plane, and also runs Pods."""
        pods = self.pods.subnets(new_prefix=24)
        return tuple(
            Node(
                name=f"{self.name}-{number}",
                zone=zone,
                address=self.node_network[10 + number],
                pods=next(pods),
                control_plane=number == 1,
            )
            for number, zone in enumerate(ZONES, start=1)
        )

    @property
    def control_plane(self) -> Node:
        """The node that runs the API server."""
        return self.nodes[0]

    @property
    def gateway(self) -> IPv4Address:
        """The address of this machine on the nodes' network. Docker uses the first one."""
        return self.node_network[1]

    @property
    def apiserver(self) -> str:
        """The URL of the API server, for this machine and for the nodes."""
        return f"https://{self.control_plane.address}:6443"

    @property
    def dns(self) -> IPv4Address:
        """The address of the cluster's DNS Service."""
        return self.services[10]

    @property
    def state(self) -> Path:
        """The folder with the cluster's keys, configuration and kubeconfig."""
        return cache.root() / "clusters" / self.name

    @property
    def kubeconfig(self) -> Path:
        """The administrator's kubeconfig. Its path never changes."""
        return self.state / "kubeconfig"
