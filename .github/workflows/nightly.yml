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
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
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
    name: The etcd API, frameworks, Wine and the tests without QUIC
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/install-tools --long && echo "$PWD/.cache/tools/bin" >>"$GITHUB_PATH"
      - run: npx -y pnpm@12 test:long build etcd-api without-quic frameworks windows
