"""The site shows docs/ as GitHub does, and its build fails on a broken link."""

import re
from pathlib import Path

import pytest

from docsite.__main__ import HERE, build

NAMED = re.findall(r"\w[\w/.-]*\.md", (HERE / "navigation.yaml").read_text())
"""The pages that the navigation names."""
MATCHED = ("guides/new.md", "runbooks/New.md", "reference/new.md", "concepts/new.md", "adr/0099-new.md", "new.md")
INDEX = """\
# Home

[A section](install.md#specimage--tags), [code](../code/plan.py#L1), [its folder](../code)
and [a document](../HOWTO.md#start).

Steps:
1. outer
   - inner
2. last
"""


def site(root: Path, index: str):
    """Build the site of a small repository. Return the exit code and the site's folder."""
    files = {f"docs/{name}": "# A page\n\n## `spec.image` & tags\n" for name in (*NAMED, *MATCHED)} | {
        "docs/index.md": index,
        "code/plan.py": 'FENCE = """\n```\n[not a link](nowhere.md)\n"""\n',
        "HOWTO.md": "# Start\n\n[Back](docs/install.md), [settings](.settings)\n",
        ".settings": "unmistakable\n",
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    return build(root, root / "build"), root / "build/site"


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    code, folder = site(tmp_path_factory.mktemp("repository"), INDEX)
    assert code == 0
    return folder


def follow(page: Path, text: str) -> Path:
    """Return the page that the link with this text leads to."""
    (link,) = re.findall(f'<a href="([^"#]*)[^"]*">{text}</a>', page.read_text())
    return (page.parent / link / "index.html").resolve()


def test_links_to_files_outside_docs_lead_to_their_content(built):
    home = built / "index.html"
    assert "[not a link](nowhere.md)" in follow(home, "code").read_text()
    assert "<code>plan.py</code>" in follow(home, "its folder").read_text()
    assert follow(follow(home, "a document"), "Back") == built / "install/index.html"
    assert "unmistakable" in follow(follow(home, "a document"), "settings").read_text()


def test_the_search_has_the_documentation_but_no_source_files(built):
    index = (built / "search.json").read_text()
    assert "spec.image" in index
    assert "unmistakable" not in index


def test_lists_are_nested_as_on_github(built):
    assert re.search(r"<ol>\s*<li>outer\s*<ul>\s*<li>inner", (built / "index.html").read_text())


@pytest.mark.parametrize("page", MATCHED)
def test_a_new_page_is_in_the_navigation(built, page):
    assert re.search(f'href="(./)?{page.removesuffix(".md")}/" class="md-nav__link', (built / "index.html").read_text())


@pytest.mark.parametrize(
    "link", ["[a](missing.md)", "[a](install.md#missing)", "[a](#missing)", "[a](../missing.py)", "![a](missing.svg)"]
)
def test_a_broken_link_fails_the_build(tmp_path, capfd, link):
    code, _ = site(tmp_path, f"{INDEX}\n{link}\n")
    assert code != 0
    assert "missing" in re.sub(r"\x1b\[[\d;]*m", "", capfd.readouterr().err)
