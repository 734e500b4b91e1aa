# Runs .ci/run for each commit and pull request, and the nightly script once a day.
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

jobs:
  check:
    name: check ${{ matrix.parts }}
    # A job may take six hours, so the parts of the nightly script are shared among four. The job without parts runs .ci/run.
    strategy:
      fail-fast: false
      matrix:
        parts: >-
          ${{ fromJSON((github.event_name == 'schedule' || inputs.nightly) && '[
            "sim chaos power power-lie clients",
            "storage fuzz laws year hung-readers autopilot books country",
            "builds upgrade mutants oldest-rust",
            "package package-demo install"
          ]' || '[""]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The scripts install Debian's packages. Power cuts, full disks and network namespaces need a privileged root.
    container:
      image: rust:bookworm
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v4
        with:
          # The linters and the test of upgrades read earlier commits.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: lts/*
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
      - name: Check the commit
        if: matrix.parts == ''
        run: .ci/run
        timeout-minutes: 90
      - name: Run the nightly script
        if: matrix.parts != ''
        run: |
          .ci/run tools
          scripts/nightly.sh 4 ${{ matrix.parts }}
      - name: Keep the output of failed parts
        if: failure() && matrix.parts != ''
        uses: actions/upload-artifact@v4
        with:
          name: nightly-${{ strategy.job-index }}
          path: nightly/
