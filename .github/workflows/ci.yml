name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: Test on Node.js ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        node: ["20.19", "22", "24", "26"]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
      # .ci/run installs the programs that the tests need, some of them with micromamba.
      - uses: mamba-org/setup-micromamba@v2
      # It runs `pnpm test` and `pnpm test:full`, which builds the site.
      # The conformance parts are skipped here. They run once, in the job below.
      - run: .ci/run
      - name: Rehearse the StatefulSet, which needs root
        run: sudo env "PATH=$PATH" node_modules/.bin/vitest run tools/deploy/test/rehearsal.slow.test.ts
      - name: Upload the reports of failed simulations
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: sim-failures-node-${{ matrix.node }}
          path: .cache/sim-failures
          include-hidden-files: true
          if-no-files-found: ignore

  release-check:
    name: Install the packages from a local registry
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
      - run: npx -y pnpm@12 release:check

  conformance:
    name: etcd and Porcupine suites
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
      # tools/conformance/fetch.ts pins the upstream releases and lists the excluded files.
      - run: npx -y pnpm@12 conformance:fetch
      - run: npx -y pnpm@12 conformance etcd-raft .cache/conformance/etcd-raft
      - run: npx -y pnpm@12 conformance porcupine .cache/conformance/porcupine

  macos:
    name: The fast tests on macOS, without QUIC
    runs-on: macos-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
      - run: npx -y pnpm@12 test

  actionlint:
    name: Lint the workflows
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
