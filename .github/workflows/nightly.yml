name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release:
    uses: ./.github/workflows/suites.yml
    with:
      tier: release

  # These look for new faults: with planted ones, and with new seeds.
  explore:
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run mutants
          - npm run simulate -- --all --minutes 150
          - npm run fuzz -- --minutes 60
          - SEED=$RANDOM npm run test:fast
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: npm ci
      - run: ${{ matrix.command }}
