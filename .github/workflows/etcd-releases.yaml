# Fails when etcd has a release that the pins and tables don't know. e2e/cluster/README.md says how to update them.
name: Releases of etcd

on:
  schedule:
    - cron: "17 6 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compare:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6.0.0
        with:
          python-version: "3.11"
      - uses: actions/setup-go@v6.0.0
        with:
          go-version: "1.26.8"
          cache: false
      - run: make etcd-releases
