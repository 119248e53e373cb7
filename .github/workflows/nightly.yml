name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  run:
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run mutants
          - npm run simulate -- --all --minutes 150
          - npm run fuzz -- --minutes 60
          - SEED=$RANDOM npm run test:fast
          - npm run test:ninety-days
        include:
          - command: npm run test:kafka
            packages: kcat
          - command: npm run test:engines
          - command: npm run test:shippers
            packages: syslog-ng-core syslog-ng-mod-http prometheus-alertmanager
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      # The runner has Java, Maven, Go and Python.
      - if: matrix.packages
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends ${{ matrix.packages }}
      - run: npm ci
      - run: ${{ matrix.command }}

  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends docker-registry
      - run: kind create cluster --config k8s/kind.yaml
      - run: npm ci
      - run: npm run test:release

  # The faults that kubectl can make. The others need control of the nodes, and are skipped.
  faults:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      IMAGE: distributed-logger:ci
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: docker build --tag "$IMAGE" .
      - run: kind create cluster --config k8s/kind.yaml
      - run: kind load docker-image "$IMAGE"
      - run: npm ci
      - run: npm run test:faults -- --short
