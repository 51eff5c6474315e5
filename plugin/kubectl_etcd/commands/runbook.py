"""`runbook`: prints a page of docs/runbooks, or one section of it, so that on-call needs no checkout and no browser."""

from __future__ import annotations

import re
from pathlib import Path

from kubectl_etcd.errors import PluginError, nearest
from kubectl_etcd.terminal import clean, say

_INDEX, _ALERTS = "README", "Alerts"
_GROUPS = (
    *(_ALERTS, "APIServerError", "BackupHealthy", "Conditions", "ChangeStream"),
    *("EtcdBackup", "EtcdRestore", "EtcdRevert", "EtcdUser"),
)
"""The pages whose headings are alerts or reasons. One heading may list several, separated by commas."""

_PLACES = (Path(__file__).parents[1] / "runbooks", Path(__file__).parents[3] / "docs" / "runbooks")
"""Where a wheel has the pages, and where a checkout has them."""

_CODE = re.compile(r"(^ *```.*?^ *```|`[^`\n]*`)", re.MULTILINE | re.DOTALL)
_LINK = re.compile(r"\[([^\]]+)\]\(([^)\s]+)\)")
_HEADING = re.compile(r"^(#+) (.+)$", re.MULTILINE)


def command(name: str) -> str:
    """Return the command that prints the runbook `name`."""
    return f"kubectl etcd runbook {name}"


def names() -> list[str]:
    """Return the names of all pages, alerts and reasons."""
    pages = _pages()
    return list(dict.fromkeys([*pages, *(word for word, _, _ in _sections(pages))]))


def show(name: str) -> None:
    """Print a runbook."""
    for line in text_of(name).splitlines():
        say(line)


def text_of(name: str) -> str:
    """Return the runbook of a reason or an alert, in any case, or what a link to a runbook points to.

    A reason that several kinds share, such as Failed, returns the section for each kind.
    Links are replaced by the commands that follow them. Raises PluginError if there is no such runbook.
    """
    pages = _pages()
    path, _, anchor = name.strip().partition("#")
    wanted = re.sub(r"\.(md|html)$", "", path.rstrip("/").rpartition("/")[2].lower()) or _INDEX.lower()
    sections = _sections(pages)
    if any(page == _ALERTS and word.lower() == anchor.lower() for word, page, _ in sections):
        wanted = anchor.lower()
    if page := next((each for each in pages if each.lower() == wanted), ""):
        text = pages[page].read_text(encoding="utf-8")
        return _for_terminal(_section(text, anchor.lower(), page) if anchor else text, page)
    if found := [_for_terminal(text, page) for word, page, text in sections if word.lower() == wanted]:
        return "\n".join(found)
    raise PluginError(
        f'there is no runbook "{clean(name)}".{nearest(path, names())}\nTo list the runbooks, run: '
        f"{command('').strip()}"
    )


def _for_terminal(shown: str, page: str) -> str:
    if "ETCDCTL " in shown and page != _INDEX:
        shown += f"\nETCDCTL is a shell function: {command(f'{_INDEX}#etcdctl-and-endpoints')}\n"
    return _with_commands(shown, page)


def _pages() -> dict[str, Path]:
    for place in _PLACES:
        if (place / f"{_INDEX}.md").is_file():
            return {page.stem: page for page in sorted(place.glob("*.md"))}
    raise PluginError("this installation has no runbooks. Install the package etcd-operator-kubectl")


def _sections(pages: dict[str, Path]) -> list[tuple[str, str, str]]:
    """Return the name, page and text of each alert or reason that has a section. The text includes the introduction."""
    found: list[tuple[str, str, str]] = []
    for page in _GROUPS:
        introduction, *sections = pages[page].read_text(encoding="utf-8").split("\n## ")
        for section in sections:
            words = section.partition("\n")[0].split(", ")
            found += [(word, page, f"{introduction}\n## {section}") for word in words]
    return found


def _outside_code(pattern: re.Pattern[str], text: str) -> list[re.Match[str]]:
    code = [range(*each.span()) for each in _CODE.finditer(text)]
    return [each for each in pattern.finditer(text) if not any(each.start() in span for span in code)]


def _section(text: str, anchor: str, page: str) -> str:
    headings = _outside_code(_HEADING, text)
    anchors = {re.sub(r"[^\w -]", "", each[2].lower()).replace(" ", "-"): each for each in headings}
    if (first := anchors.get(anchor)) is None:
        raise PluginError(f'{page} has no section "{clean(anchor)}".{nearest(anchor, anchors)}')
    ends = (each.start() for each in headings if each.start() > first.start() and len(each[1]) <= len(first[1]))
    return text[first.start() : next(ends, None)].rstrip() + "\n"


def _with_commands(text: str, page: str) -> str:
    for link in reversed(_outside_code(_LINK, text)):
        words, target = link.groups()
        file, mark, anchor = target.partition("#")
        if "/" in file:
            shown = f"{words} ({target.removeprefix('../../').replace('../', 'docs/')})"
        else:
            other = file.removesuffix(".md") or page
            name = words if other == _ALERTS and words.lower() == anchor else other + mark + anchor
            shown = f"`{command(name)}`" if words == name else f"{words} (`{command(name)}`)"
        text = text[: link.start()] + shown + text[link.end() :]
    return text
