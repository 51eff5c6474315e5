apiVersion: v2
name: etcd-operator
description: Creates, repairs, upgrades and backs up etcd clusters on Kubernetes
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.30.0-0"
keywords: [etcd, operator, database]
