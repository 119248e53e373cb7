# Runs each suite of a tier in a job of its own. scripts/suites.ts has the table.
name: Suites

on:
  workflow_call:
    inputs:
      tier:
        type: string
        required: true

permissions:
  contents: read

env:
  TIER: ${{ inputs.tier }}

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: npm ci
      - id: list
        run: |
          jobs=$(node scripts/tiers.ts jobs "$TIER")
          echo "jobs=$jobs" >> "$GITHUB_OUTPUT"

  run:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list.outputs.jobs) }}
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.timeout }}
    env:
      IMAGE: distributed-logger:ci
      SUITE: ${{ matrix.suite }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      - run: npm ci
      - if: contains(matrix.tools, 'Go')
        uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: '1.27'
          cache: false
      - if: contains(matrix.tools, 'pip')
        uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - if: contains(matrix.tools, 'JDK')
        uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with:
          distribution: temurin
          java-version: 25
      - if: contains(matrix.tools, 'Maven')
        run: |
          curl --fail --location https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz | tar -xz -C "$RUNNER_TEMP"
          echo "$RUNNER_TEMP/apache-maven-3.10.3/bin" >> "$GITHUB_PATH"
      - if: contains(matrix.tools, 'Rust')
        run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - name: Install the tools that the runner lacks
        run: |
          packages=$(node scripts/tiers.ts packages "$TIER" "$SUITE")
          if [ -n "$packages" ]; then
            sudo apt-get update
            echo "$packages" | xargs sudo apt-get install -y --no-install-recommends
          fi
      # Skaffold 2.16 cannot use Helm 4, so the runner's own Helm may be too new.
      - if: contains(matrix.tools, 'Skaffold')
        run: |
          curl --fail --location --output skaffold https://storage.googleapis.com/skaffold/releases/v2.16.1/skaffold-linux-amd64
          curl --fail --location https://get.helm.sh/helm-v3.17.3-linux-amd64.tar.gz | tar -xz --strip-components=1 linux-amd64/helm
          sudo install skaffold helm /usr/local/bin && rm skaffold helm
      # On kind, the faults that need control of the nodes are skipped.
      - if: contains(matrix.tools, 'Kubernetes')
        run: |
          docker build --tag "$IMAGE" .
          kind create cluster --config k8s/kind.yaml
          kind load docker-image "$IMAGE"
      - run: ${{ matrix.command }}
