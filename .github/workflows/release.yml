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

  publish:
    name: Publish to npm
    needs: ci
    runs-on: ubuntu-latest
    timeout-minutes: 20
    environment: npm
    permissions:
      contents: read
      # npm signs the provenance statement with this job's OIDC identity.
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: "24"
          registry-url: https://registry.npmjs.org
          package-manager-cache: false
      - name: Check that the tag names the version and that no changeset is pending
        run: |
          test "$GITHUB_REF_NAME" = "v$(jq -r .version packages/core/package.json)"
          test -z "$(find .changeset -name '*.md')"
      - run: npx -y pnpm@12 install --frozen-lockfile
      - run: npx -y pnpm@12 build
      # npm accepts provenance only if the manifest names the repository that built the package.
      - name: Add this repository to the manifests
        run: |
          for directory in $(git ls-files 'packages/*/package.json' | xargs dirname); do
            npm --prefix "$directory" pkg set repository.type=git \
              "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" \
              "repository.directory=$directory"
          done
      # Skips the versions that are already on npm, so a job that failed halfway can be rerun.
      - run: npx -y pnpm@12 publish --recursive --no-git-checks --provenance
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
