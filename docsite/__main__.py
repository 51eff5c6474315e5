"""`python -m docsite` builds the site in build/docs/site, and fails if a link is broken."""

import shutil
import subprocess
import sys
from pathlib import Path

from docsite.pages import DOCS, BrokenLinkError, pages

HERE = Path(__file__).parent


def build(root: Path, into: Path) -> int:
    """Build the site of the repository `root` in the folder `into`/site. Return an exit code."""
    shutil.rmtree(into, ignore_errors=True)
    # The copy has the same name, so Zensical's messages name the original pages.
    copy = shutil.copytree(root / DOCS, into / DOCS)
    try:
        for name, text in pages(root):
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            (copy / name).write_text(text)
    except BrokenLinkError as error:
        sys.stderr.write(f"{error}\n")
        return 1
    shutil.copy(HERE / "navigation.yaml", copy / ".nav.yml")
    shutil.copy(HERE / "style.css", copy)
    shutil.copy(HERE / "zensical.toml", into)
    return subprocess.run([sys.executable, "-m", "zensical", "build", "--strict"], cwd=into, check=False).returncode


if __name__ == "__main__":
    sys.exit(build(HERE.parent, HERE.parent / "build" / "docs"))
