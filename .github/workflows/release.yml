name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  ci:
    name: CI
    uses: ./.github/workflows/ci.yml

  pack:
    name: Build and pack
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
          package-manager-cache: false
      - run: npx -y pnpm@12 install --frozen-lockfile
      # Fails unless the commit has the tag of its version and no changeset is pending.
      - run: >-
          npx -y pnpm@12 -C tools release:publish
          "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" --pack-only
      - uses: actions/upload-artifact@v7
        with:
          name: tarballs
          path: .cache/release
          include-hidden-files: true
          if-no-files-found: error
      - run: npx -y pnpm@12 release:pack --out .cache/prebuilt
      - uses: actions/upload-artifact@v7
        with:
          name: prebuilt
          path: .cache/prebuilt
          include-hidden-files: true
          if-no-files-found: error

  attach:
    name: Attach the prebuilt tarball
    needs: [ci, pack]
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: prebuilt
      # The release exists if this job runs again, or if an owner has created it.
      - run: >-
          gh release view "$GITHUB_REF_NAME" ||
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes "See CHANGELOG.md."
      - run: gh release upload "$GITHUB_REF_NAME" octopii-*.tgz --clobber

  # Any code in this job can publish, so it installs no dependencies. Each package's trusted
  # publisher on npm names this file and the environment, so do not rename either.
  publish:
    name: Publish to npm
    if: vars.SKIP_NPM != 'true'
    needs: [ci, pack]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment: npm
    permissions:
      contents: read
      # npm exchanges this job's OIDC token for a short-lived one, and signs the provenance with it.
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Trusted publishing needs npm 11.5.1, and Node.js 26 includes a later one. `registry-url`
      # would add a placeholder token, with which npm reports a failed exchange as a 404.
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
          package-manager-cache: false
      - uses: actions/download-artifact@v8
        with:
          name: tarballs
          path: .cache/release
      # Skips the versions that npm has, after a manual release or a job that failed halfway.
      - run: node tools/release/upload.ts .cache/release
        env:
          # npm logs the reason for a failed exchange only at this level.
          NPM_CONFIG_LOGLEVEL: verbose
