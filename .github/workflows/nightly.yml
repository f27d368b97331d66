name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulate:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      # The run number gives each night new seeds, even on the same commit. A rerun keeps its number.
      - name: Simulate clusters for an hour
        run: >-
          npx -y pnpm@12 sim --profile nightly-mix --seeds 100000 --minutes 60
          --start ${{ github.run_number }}000000 --report .cache/sim-failures
      - name: Upload the reports of failed seeds
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: sim-failures
          path: .cache/sim-failures
          include-hidden-files: true
          if-no-files-found: ignore

  long:
    name: test:long ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The job above replaces `sim`. The job below has the parts that need root.
        part:
          - raft-fuzz
          - raft-property
          - wal
          - transports
          - faults
          - scenarios-1
          - scenarios-2
          - disk-errors-1
          - disk-errors-2
          - disk-errors-3
          - disk-errors-4
          - disk-errors-5
          - disk-errors-6
          - disk-errors-7
          - disk-errors-8
          - sequences-1
          - sequences-2
          - backup-1
          - backup-2
          - tutorial
          - large-map
          - slow-migrations
          - without-quic
          - frameworks
          - nextjs
          - deployments
          - upgrade
          - model
          - bursts
          - small-disk
          - files
          - million-uploads
          - transfers
          - windows
          - mutation-1
          - mutation-2
          - mutation-3
          - mutation-4
    steps:
      - uses: actions/checkout@v7
        with:
          # `upgrade` builds the last release, so it needs the history and the tags.
          fetch-depth: ${{ matrix.part == 'upgrade' && '0' || '1' }}
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install-tools --long && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      - run: npx -y pnpm@12 test:long build ${{ matrix.part }}

  long-as-root:
    name: test:long ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        part:
          - containers
          - kubernetes
          - migrations
          - slow-links
          - slow-puts
          - million-files
          - million-rows
          - resends
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install-tools --long && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      # The base image is built from Debian's packages, whose signing keys Ubuntu lacks.
      - run: sudo apt-get install -y debian-archive-keyring
      - run: sudo env "PATH=$PATH" "CI=$CI" "HOME=$HOME" npx -y pnpm@12 test:long build ${{ matrix.part }}
