"""Runs the queries of the dashboards as Grafana would."""

import json
from collections.abc import Mapping
from string import Template

from deploy.render import STACK
from e2e.support.kube import Json
from e2e.support.prometheus import Prometheus

DASHBOARDS: list[Json] = [json.loads(file.read_text()) for file in sorted(STACK.glob("generated/*.json"))]


def answer(prometheus: Prometheus, panel: Json, variables: Mapping[str, str], start: float, end: float) -> list[Json]:
    """Return the series of a panel between two times, each with `metric` and `values`. Empty points are left out."""
    (target,) = panel["targets"]
    query = Template(target["expr"]).substitute({**variables, "__rate_interval": "1m"})
    found = prometheus.history(query, end if target.get("instant") else start, end)
    numbers = ({**series, "values": [point for point in series["values"] if point[1] != "NaN"]} for series in found)
    return [series for series in numbers if series["values"]]
