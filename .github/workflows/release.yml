name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/pull-request.yml

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: scripts/check-version "$GITHUB_REF_NAME"
      # Without helm, scripts/release would leave out the chart.
      - run: helm version
      - run: scripts/release
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error
          retention-days: 7

  # Only this job may write, and it runs no code of the repository.
  draft:
    needs: [gate, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: >-
          gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --title "RaftMQ ${GITHUB_REF_NAME#v}"
          --notes "See the [changes]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
