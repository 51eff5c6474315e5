"""What an adoption needs from its source (docs/adr/0024-adoption.md)."""

from etcd_operator.api import GROUP

CONSENT_KEY = f"{GROUP}/adopt"
"""The key in the source whose value is the UID of the EtcdCluster that may adopt it."""

ADOPT_FOR = f"{GROUP}/adopt-for"
"""The label with which a Secret offers itself for the adoption by the EtcdCluster with this name."""
