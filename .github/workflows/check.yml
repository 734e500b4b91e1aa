# Runs the steps of .ci/run for each commit and pull request, and the nightly script once a day.
name: check

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    # 02:17 in Beijing.
    - cron: "17 18 * * *"
  workflow_dispatch:
    inputs:
      nightly:
        description: Run the nightly script instead of .ci/run
        type: boolean

permissions:
  contents: read

env:
  NIGHTLY: ${{ github.event_name == 'schedule' || inputs.nightly == true }}

jobs:
  check:
    name: check ${{ matrix.parts }}
    # Parallel jobs share the parts of the nightly script, or the steps of .ci/run.
    strategy:
      fail-fast: false
      matrix:
        parts: >-
          ${{ fromJSON((github.event_name == 'schedule' || inputs.nightly) && '[
            "sim chaos power power-lie clients console",
            "storage fuzz laws keepers year hung-readers autopilot books country",
            "tests published builds upgrade mutants",
            "package deploy deploy-upgrade package-demo install"
          ]' || '[
            "format patches lint ansible dependencies workflow vectors alerts clippy",
            "alone sdk",
            "build tests disk instructions",
            "build ignored",
            "simulation power chaos",
            "tools demo published clients java console"
          ]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The scripts install Debian's packages. Power cuts, full disks and network namespaces need a privileged root.
    container:
      # The counts of the step `instructions` are those of this compiler.
      image: rust:1.100.1-bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
        with:
          # The linters and the test of upgrades read earlier commits.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          micromamba-binary-path: /usr/local/bin/micromamba
      - name: Prepare the machine
        run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy rustfmt
          apt-get update --quiet
          apt-get install --yes --quiet --no-install-recommends python3-venv
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.parts }}
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest,cargo-semver-checks@0.51.0
      - name: Check the commit
        if: env.NIGHTLY != 'true'
        run: .ci/run ${{ matrix.parts }}
        timeout-minutes: 90
      - name: Run the nightly script
        if: env.NIGHTLY == 'true'
        run: |
          .ci/run tools
          scripts/nightly.sh 4 ${{ matrix.parts }}
      - name: Gather the output, and the folders that failed tests have kept
        if: failure()
        run: tar --create --gzip --sparse --ignore-failed-read --file logs.tar.gz nightly target/ci /tmp/gongji-*
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs-${{ strategy.job-index }}
          path: logs.tar.gz
