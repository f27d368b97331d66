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
  fast:
    name: Fast and medium tests on Node.js ${{ matrix.node }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      OCTOPII_TEST_REQUIRE_QUIC: "1"
    strategy:
      fail-fast: false
      matrix:
        # The oldest release that `engines` allows, and the latest.
        node: ["26.0.0", "26"]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          check-latest: true
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install-tools && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      # The conformance parts are skipped here. They run once, in their own job.
      - run: npx -y pnpm@12 test
      - run: npx -y pnpm@12 test:full medium
      - name: Upload the reports of failed simulations
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: sim-failures-node-${{ matrix.node }}
          path: .cache/sim-failures
          include-hidden-files: true
          if-no-files-found: ignore

  slow:
    name: Slow tests, shard ${{ matrix.shard }} of 3
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      OCTOPII_TEST_REQUIRE_QUIC: "1"
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install-tools && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      # Chromium's sandbox and the tests of containers need user namespaces.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: npx -y pnpm@12 build
      - run: npx -y pnpm@12 test:unit --project 'slow*' --shard ${{ matrix.shard }}/3

  root:
    name: Tests that need root
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      OCTOPII_TEST_REQUIRE_QUIC: "1"
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/install-tools && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      - run: npx -y pnpm@12 build
      - run: >-
          sudo env "PATH=$PATH" "CI=$CI" "HOME=$HOME"
          "OCTOPII_TEST_REQUIRE_QUIC=$OCTOPII_TEST_REQUIRE_QUIC"
          node tools/suite/main.ts --tier full root chaos

  full:
    name: ${{ matrix.part }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      OCTOPII_TEST_REQUIRE_QUIC: "1"
    strategy:
      fail-fast: false
      matrix:
        part: [check, sim, docs]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: npx -y pnpm@12 test:full build ${{ matrix.part }}
      - name: Upload the reports of failed simulations
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: sim-failures-${{ matrix.part }}
          path: .cache/sim-failures
          include-hidden-files: true
          if-no-files-found: ignore

  release-check:
    name: Install the packages from a local registry
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: npx -y pnpm@12 release:check

  conformance:
    name: etcd and Porcupine suites
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      # tools/conformance/fetch.ts pins the upstream releases and lists the excluded files.
      - run: npx -y pnpm@12 -C tools conformance:fetch
      - run: npx -y pnpm@12 conformance etcd-raft .cache/conformance/etcd-raft
      - run: npx -y pnpm@12 conformance porcupine .cache/conformance/porcupine

  platforms:
    name: Fast and medium tests on ${{ matrix.os }}, without QUIC
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: npx -y pnpm@12 test
      - run: npx -y pnpm@12 test:full medium

  actionlint:
    name: Lint the workflows
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - run: go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
