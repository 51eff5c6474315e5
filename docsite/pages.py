"""Turns the Markdown that GitHub shows into the pages of the site.

GitHub and Zensical differ in two ways. Zensical needs other indentation for lists, and it has no files outside docs/.
So each page is reformatted, and each file of the repository that a page links to becomes a page under source/.
"""

import posixpath
import re
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.token import Token
from mdformat.plugins import PARSER_EXTENSIONS
from mdformat.renderer import MDRenderer

DOCS = "docs"
_NOT_SEARCHED = "---\nsearch:\n  exclude: true\n---\n\n"
_LANGUAGES = {".go": "go", ".json": "json", ".proto": "proto", ".py": "python", ".toml": "toml", ".yaml": "yaml"}


class BrokenLinkError(Exception):
    """A page links to a file that isn't in the repository."""


def pages(root: Path) -> Iterator[tuple[str, str]]:
    """Yield the name and the Markdown of each page, for the repository in the folder `root`.

    Raises BrokenLinkError for a link to a missing file. Zensical only checks links to pages and their headings.
    """
    parser = _parser()
    files = sorted(file.relative_to(root).as_posix() for file in (root / DOCS).rglob("*.md"))
    for file in files:  # the list grows
        environment: dict[str, object] = {}
        tokens = parser.parse(_markdown(root, file), environment)
        for link, attribute in _links(tokens):
            url = urlsplit(str(link.attrs[attribute]))
            if url.scheme or not url.path:
                continue
            target = posixpath.normpath(posixpath.join(posixpath.dirname(file), unquote(url.path)))
            if target.startswith(("../", "/")) or not (root / target).exists():
                raise BrokenLinkError(f"{file} links to {url.path}, which isn't in the repository")
            if target not in files and not _is_asset(root, target):
                files.append(target)
            fragment = url.fragment if target.endswith(".md") else ""
            path = posixpath.relpath(_name(root, target), posixpath.dirname(_name(root, file)))
            link.attrs[attribute] = url._replace(path=path, fragment=fragment).geturl()
        text = parser.renderer.render(tokens, parser.options, environment)
        yield _name(root, file), text if file.startswith(f"{DOCS}/") else _NOT_SEARCHED + text


def _parser() -> MarkdownIt:
    """Return a parser for GitHub's Markdown that renders Zensical's."""
    parser = MarkdownIt(renderer_cls=MDRenderer)  # type: ignore[arg-type]
    extensions = [PARSER_EXTENSIONS[name] for name in ("tables", "mkdocs")]
    parser.options.update(mdformat={"number": True}, parser_extension=extensions, store_labels=False)
    extensions[0].update_mdit(parser)
    return parser


def _links(tokens: list[Token]) -> Iterator[tuple[Token, str]]:
    """Yield each link and image, with the attribute that has its URL."""
    children = (child for token in tokens for child in token.children or ())
    return ((child, name) for child in children for name in ("href", "src") if name in child.attrs)


def _is_asset(root: Path, file: str) -> bool:
    return file.startswith(f"{DOCS}/") and not file.endswith(".md") and (root / file).is_file()


def _name(root: Path, file: str) -> str:
    """Return the name of the page or asset for a file or folder of the repository."""
    if file.startswith(f"{DOCS}/") and (root / file).is_file():
        return file.removeprefix(f"{DOCS}/")
    visible = re.sub(r"(^|/)\.", r"\1_", file)  # Zensical skips hidden files
    return f"source/{visible.removesuffix('.md')}.md"


def _markdown(root: Path, file: str) -> str:
    """Return a document as it is, a folder as a list of names, and any other file as code."""
    path = root / file
    if path.suffix == ".md":
        return path.read_text()
    if path.is_dir():
        return f"# `{file}/`\n\n" + "".join(f"- `{each.name}`\n" for each in sorted(path.glob("[!._]*")))
    text = path.read_text()
    fence = "```" + max(re.findall("`+", text), key=len, default="")
    return f"# `{file}`\n\n{fence}{_LANGUAGES.get(path.suffix, '')}\n{text.rstrip()}\n{fence}\n"
