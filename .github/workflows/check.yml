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
    runs-on: ubuntu-latest
    timeout-minutes: 360
    # The scripts install Debian's packages. Power cuts, full disks and network namespaces need a privileged root.
    container:
      image: rust:bookworm
      options: --privileged --init --volume /dev:/dev
    env:
      NIGHTLY: ${{ github.event_name == 'schedule' || inputs.nightly == true }}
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
        if: env.NIGHTLY != 'true'
        run: .ci/run
        timeout-minutes: 90
      # A job may take six hours. The parts that run once, such as the upgrade, come on top of these three.
      - name: Run the nightly script
        if: env.NIGHTLY == 'true'
        run: |
          .ci/run tools
          scripts/nightly.sh 3
      - name: Keep the output of failed parts
        if: failure() && env.NIGHTLY == 'true'
        uses: actions/upload-artifact@v4
        with:
          name: nightly
          path: nightly/
