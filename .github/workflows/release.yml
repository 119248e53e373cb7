# A tag such as v0.3.0 publishes what scripts/release.ts builds: the image and the chart to ghcr.io, and all files as a release on
# GitHub. It also publishes the client to npm. To verify what you pulled:
#   gh attestation verify oci://ghcr.io/OWNER/distributed-logger:0.3.0 --owner OWNER
#   gh attestation verify FILE --owner OWNER
#   npm audit signatures
name: Release

on:
  push:
    tags: ['v*']

permissions: {}

defaults:
  run:
    shell: bash # with pipefail

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
      # Both are for signing and storing the attestations.
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
      # Every stage runs for both platforms, since npm picks native code, and the Dockerfile libraries, for the one that it runs on.
      - uses: docker/setup-qemu-action@ce360397dd3f832beb865e1373c09c0e9f86d70a # v4.0.0
        with:
          platforms: arm64
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      # Registries accept lower-case names only.
      - run: echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >> "$GITHUB_ENV"
      - run: npm ci
      - run: npm run release -- "$REGISTRY" release --tag "$GITHUB_REF_NAME" --runbooks "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs/how-to/runbooks" --platform linux/amd64,linux/arm64
      # Skopeo and Helm use Docker's credentials.
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # test/release runs this step against a local registry.
      - id: push
        name: Publish the image and the chart
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo copy --all --preserve-digests --digestfile image.digest \
            "oci-archive:release/image-$version.tar" "docker://$REGISTRY/distributed-logger:$version"
          helm push "release/distributed-logger-$version.tgz" "oci://$REGISTRY/charts" 2>&1 | tee pushed.txt
          echo "image=$(cat image.digest)" >> "$GITHUB_OUTPUT"
          echo "chart=$(sed -n 's/^Digest: //p' pushed.txt)" >> "$GITHUB_OUTPUT"
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-name: ${{ env.REGISTRY }}/distributed-logger
          subject-digest: ${{ steps.push.outputs.image }}
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-name: ${{ env.REGISTRY }}/charts/distributed-logger
          subject-digest: ${{ steps.push.outputs.chart }}
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-checksums: release/SHA256SUMS
      - name: Publish the files
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          pages=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME
          gh release create "$GITHUB_REF_NAME" release/* --verify-tag --title "$GITHUB_REF_NAME" \
            --notes "[Install]($pages/docs/how-to/install.md), [changes and upgrade steps]($pages/CHANGELOG.md)"

  # Needs no token: the package's settings on npmjs.com name this workflow as its trusted publisher. npm offers them only for an
  # existing package, so publish the first version by hand (npm publish ./packages/client); this job publishes the later ones.
  client:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 26
          registry-url: https://registry.npmjs.org
      - run: npm ci
      # npm compares the repository with the one that the workflow runs in.
      - run: |
          cd packages/client
          npm pkg set "repository.url=git+https://github.com/$GITHUB_REPOSITORY.git" repository.directory=packages/client
          npm publish --provenance
