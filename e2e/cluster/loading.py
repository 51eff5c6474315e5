"""Loads images into the nodes: the cluster's own from the cache, those of tests from the local Docker engine."""

import os
import tempfile
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from e2e.cluster import bases, cache, engine, nodes, transfer
from e2e.cluster.errors import LocalClusterError
from e2e.cluster.images import Image
from e2e.cluster.settings import Node, Settings


def import_missing(settings: Settings, wanted: Sequence[Image]) -> None:
    """Import those of the `wanted` images that a node doesn't have, on all nodes in parallel."""

    def import_on(node: Node) -> None:
        present = nodes.images_of(node)
        for image in wanted:
            if not present.issuperset({image.ref, *image.aliases}):
                archive = Path("/images", image.archive.parent.name, image.archive.name)
                nodes.import_archive(node, str(archive), aliases=image.aliases)

    _in_parallel(import_on, settings.nodes)


def load(settings: Settings, ref: str, image_id: str = "") -> None:
    """Load the image `ref` of the local Docker engine into all running nodes, under the same name.

    With `image_id`, the nodes get that image as `ref`, whichever image has the name in the engine.
    Raises LocalClusterError if the engine doesn't have the image, or no node is running.
    """
    if not bases.has_image(image_id or ref):
        raise LocalClusterError(f"the local Docker engine has no image {image_id or ref}")
    targets = [node for node in settings.nodes if nodes.is_running(node)]
    if not targets:
        raise LocalClusterError(f"no node of {settings.name} is running: start the cluster with `make cluster`")
    present = set.intersection(*(nodes.blobs_of(node) for node in targets))
    name = f"{cache.digest(ref, str(os.getpid()))}.tar"
    with nodes.inbox(settings, name) as (file, path_on_node):
        with tempfile.NamedTemporaryFile(dir=cache.folder("tmp")) as saved:
            for chunk in engine.client().images.get(image_id or ref).save():
                saved.write(chunk)
            saved.flush()
            transfer.write_missing_layers(Path(saved.name), file, ref=ref, present=present)
        _in_parallel(lambda node: nodes.import_archive(node, path_on_node), targets)


def _in_parallel(work: Callable[[Node], None], on: Iterable[Node]) -> None:
    with ThreadPoolExecutor(3) as pool:
        for _ in pool.map(work, on):
            pass
