"""Draws a dashboard as SVG from the answers of a Prometheus, for the docs."""

import re
from collections.abc import Callable, Iterator
from html import escape
from itertools import cycle
from math import ceil, floor

from e2e.support.kube import Json

COLUMN, ROW, TOP = 50, 24, 56
"""The pixels of a column and a row of Grafana's grid, and of the heading."""

_COLORS = ("#73bf69", "#f2cc0c", "#5794f2", "#ff9830", "#f2495c", "#b877d9", "#8ab8ff")
_PLAIN = ((1e6, "M"), (1e3, "k"), (1.0, ""))
_UNITS = {
    "s": ((86400.0, " d"), (3600.0, " h"), (60.0, " min"), (1.0, " s"), (1e-3, " ms")),
    "bytes": ((2.0**30, " GiB"), (2.0**20, " MiB"), (2.0**10, " KiB"), (1.0, " B")),
    "Bps": ((1e6, " MB/s"), (1e3, " kB/s"), (1.0, " B/s")),
    "percentunit": ((0.01, "%"),),
    "ops": ((1.0, "/s"),),
    "reqps": ((1.0, "/s"),),
}
_LEGEND_ENTRIES = 6


def drawn(dashboard: Json, answer: Callable[[Json], list[Json]], start: float, end: float) -> str:
    """Return the SVG of a dashboard. `answer` returns the series of a panel between the times `start` and `end`."""
    height = TOP + ROW * max(panel["gridPos"]["y"] + panel["gridPos"]["h"] for panel in dashboard["panels"])
    note = f"Preview, not a screenshot of Grafana: {(end - start) / 60:.0f} minutes of answers from a real Prometheus"
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {24 * COLUMN} {height}" font-family="sans-serif">',
        '<rect width="100%" height="100%" fill="#111217"/>',
        _text(12, 26, dashboard["title"], size=18),
        _text(12, 46, note, color="#ff9830"),
        *(part for panel in dashboard["panels"] for part in _panel(panel, answer(panel), start, end)),
        "</svg>\n",
    ]
    return "\n".join(parts)


def _panel(panel: Json, found: list[Json], start: float, end: float) -> Iterator[str]:
    grid, unit = panel["gridPos"], panel["fieldConfig"]["defaults"]["unit"]
    width, height = grid["w"] * COLUMN - 8, grid["h"] * ROW - 8
    yield f'<g transform="translate({grid["x"] * COLUMN + 4} {TOP + grid["y"] * ROW + 4})">'
    yield f'<rect width="{width}" height="{height}" fill="#181b1f" stroke="#2c3235"/>'
    yield _text(10, 20, panel["title"], size=13)
    if panel["type"] == "stat":
        yield _text(10, 64, _number(float(found[0]["values"][-1][1]), unit), size=30)
    else:
        top = 1.25 * max((float(value) for series in found for _, value in series["values"]), default=0) or 1
        left, right, upper, lower = 66, width - 10, 36, height - 56
        for minute in range(ceil(start / 60), floor(end / 60) + 1):
            x = left + (right - left) * (minute * 60 - start) / (end - start)
            yield f'<path d="M{x:.0f} {upper}V{lower}" stroke="#22262b"/>'
            yield _text(min(round(x) - 14, width - 32), lower + 14, f"{minute // 60 % 24:02}:{minute % 60:02}", size=10)
        for y, value in ((upper, top), (lower, 0)):
            yield f'<path d="M{left} {y}H{right}" stroke="#2c3235"/>'
            yield _text(6, y + 4, _number(value, unit), size=10)
        for number, (series, color) in enumerate(zip(found, cycle(_COLORS))):
            path, previous = "", 0.0
            for time, value in series["values"]:
                x, y = (
                    left + (right - left) * (time - start) / (end - start),
                    lower - (lower - upper) * float(value) / top,
                )
                path += f"L{x:.0f} {y:.0f}" if time - previous < 20 else f"M{x:.0f} {y:.0f}h0"
                previous = time
            yield f'<path d="{path}" fill="none" stroke="{color}" stroke-width="1.5" stroke-linecap="round"/>'
            if number < _LEGEND_ENTRIES:
                name = _legend(panel["targets"][0]["legendFormat"], series["metric"])
                yield _text(10 + number % 3 * 126, lower + 32 + number // 3 * 14, name, size=10, color=color)
    yield "</g>"


def _legend(pattern: str, labels: Json) -> str:
    return re.sub(r"\{\{(\w+)\}\}", lambda match: labels[match[1]], pattern)


def _number(value: float, unit: str) -> str:
    scales = _UNITS.get(unit, _PLAIN)
    size, suffix = next((scale for scale in scales if value >= scale[0]), scales[-1])
    return f"{float(f'{value / size:.3g}'):g}{suffix}"


def _text(x: float, y: float, text: str, *, size: int = 12, color: str = "#ccccdc") -> str:
    return f'<text x="{x}" y="{y}" font-size="{size}" fill="{color}">{escape(text)}</text>'
