"""Turns the panels of a dashboard into Grafana's JSON."""

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, timeseries
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models.common import BigValueColorMode, DataSourceRef, LegendDisplayMode, LegendPlacement
from grafana_foundation_sdk.models.dashboard import DashboardCursorSync, DashboardLinkType, VariableRefresh

from deploy.observability.panels import Board, Panel

_SOURCE = DataSourceRef(type_val="prometheus", uid="${datasource}")
_TAGS = ["etcd-operator"]


def rendered(board: Board) -> str:
    """Return the JSON of a dashboard."""
    built = (
        dashboard.Dashboard(board.title)
        .uid(board.uid)
        .tags(_TAGS)
        .time("now-3h", "now")
        .refresh("1m")
        .tooltip(DashboardCursorSync.CROSSHAIR)
        .link(dashboard.DashboardLink("etcd").type(DashboardLinkType.DASHBOARDS).tags(_TAGS))
        .with_variable(dashboard.DatasourceVariable("datasource").type("prometheus"))
    )
    for name in board.variables:
        built.with_variable(_variable(name, several=board.several))
    for number, panel in enumerate(board.panels, start=1):
        built.with_panel(_panel(panel).id(number))
    return JSONEncoder(sort_keys=True, indent=1).encode(built.build()) + "\n"


def _variable(name: str, *, several: bool) -> dashboard.QueryVariable:
    label, within = ("namespace", "") if name == "namespace" else ("etcd_cluster", ', namespace="$namespace"')
    return (
        dashboard.QueryVariable(name)
        .datasource(_SOURCE)
        .query(f'label_values(up{{job="EtcdCluster"{within}}}, {label})')
        .refresh(VariableRefresh.ON_TIME_RANGE_CHANGED)
        .multi(several)
        .include_all(several)
        .all_value(".+")
    )


def _panel(panel: Panel) -> stat.Panel | timeseries.Panel:
    query = prometheus.Dataquery().ref_id("A").expr(panel.query)
    shown: stat.Panel | timeseries.Panel
    if panel.legend:
        legend = common.VizLegendOptions().display_mode(LegendDisplayMode.LIST).placement(LegendPlacement.BOTTOM)
        shown = timeseries.Panel().span(8).height(8).legend(legend.show_legend(show_legend=True))
        shown.with_target(query.range().legend_format(panel.legend))
    else:
        shown = stat.Panel().span(6).height(4).color_mode(BigValueColorMode.NONE).with_target(query.instant())
    return shown.title(panel.title).unit(panel.unit).datasource(_SOURCE)
