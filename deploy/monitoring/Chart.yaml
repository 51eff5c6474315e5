apiVersion: v2
name: etcd-monitoring
description: Prometheus, Alertmanager, alerts and dashboards for one team's etcd clusters
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [etcd, prometheus, monitoring]
