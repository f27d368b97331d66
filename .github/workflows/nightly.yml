name: Nightly simulation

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
      # Without --start, the seeds are derived from the current time, so each night covers new ones.
      - name: Simulate clusters for an hour
        run: >-
          npx -y pnpm@12 sim --profile nightly --seeds 100000 --minutes 60
          --report .cache/sim-failures
      - name: Upload the reports of failed seeds
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: sim-failures
          path: .cache/sim-failures
          include-hidden-files: true
          if-no-files-found: ignore
