name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

# `npm ci` installs the Node version that the project needs, so no job sets one up.
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm ci
      - run: npm run check

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm ci && npm test
      - run: npm run test:rest
      - run: npm run test:ninety-days -- --short

  page-and-shells:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      CHROMIUM: /usr/bin/google-chrome
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends zsh fish prometheus-alertmanager
      - run: npm ci
      - run: npm run test:browser
      - run: npm run test:shells
      - run: npm run test:monitoring

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm ci
      - run: npm run test:compose

  skaffold:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: curl --fail --location --output skaffold https://storage.googleapis.com/skaffold/releases/v2.16.1/skaffold-linux-amd64
      - run: sudo install skaffold /usr/local/bin && rm skaffold
      - run: kind create cluster --config k8s/kind.yaml
      - run: npm ci
      - run: npm run test:skaffold

  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm ci
      - run: npm run test:install

  # Installs the chart on a kind cluster, runs `helm test`, and takes the leader away in several ways.
  chart:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      IMAGE: distributed-logger:ci
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: helm lint --strict charts/distributed-logger
      - run: helm template charts/distributed-logger > /dev/null
      - run: docker build --tag "$IMAGE" .
      - run: kind create cluster --config k8s/kind.yaml
      - run: kind load docker-image "$IMAGE"
      - run: npm ci
      - run: npm run test:e2e
