# CONTRIBUTING.md#releases has the checklist for the owner.
name: Release

on:
  push:
    tags: ["v*"]
  # On a branch this is a rehearsal: it tests and builds, and publishes nothing.
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

jobs:
  gate:
    uses: ./.github/workflows/pull-request.yml
    with:
      full: true

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - if: github.ref_type == 'tag'
        run: |
          scripts/check-version "$GITHUB_REF_NAME"
          scripts/publish notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" >"$RUNNER_TEMP/notes.md"
      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: notes
          path: ${{ runner.temp }}/notes.md
          overwrite: true
          retention-days: 7
      # It gets the linkers for both native programs, and an old glibc.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Without helm, scripts/release would leave out the chart.
      - run: helm version
      - run: scripts/release
      # The gate tests a native program of its own, which has another linker.
      - name: Start the released program for Linux
        run: |
          tar --extract --file artifacts/release/raftmq-*-linux-x64.tar.gz --directory "$RUNNER_TEMP" --strip-components=1
          "$RUNNER_TEMP/raftmq" test -- true
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error
          overwrite: true
          retention-days: 7

  # Only this job may write to the repository, and it runs no code of the repository.
  release:
    if: github.ref_type == 'tag'
    needs: [gate, packages]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: notes
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: files
      - run: sha256sum --check SHA256SUMS
        working-directory: files
      # The release is a draft until it has all files. A second run completes a draft, and never changes a published release.
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
          IS_PRERELEASE: ${{ contains(github.ref_name, '-') }}
        run: |
          if ! is_draft=$(gh release view "$TAG" --json isDraft --jq .isDraft); then
            gh release create "$TAG" --draft --verify-tag --notes-file notes.md
            is_draft=true
          fi
          if [ "$is_draft" = true ]; then
            gh release upload "$TAG" files/* --clobber
            gh release edit "$TAG" --title "RaftMQ ${TAG#v}" --notes-file notes.md --prerelease="$IS_PRERELEASE" --draft=false
          fi

  # The pushes follow the release, so a failed push cannot lose the release. They download its files, so a second run pushes
  # the same files.
  image:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: gh release download "$GITHUB_REF_NAME" --dir "$RUNNER_TEMP/release"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: command -v skopeo || { sudo apt-get update && sudo apt-get install -y skopeo; }
      - run: scripts/publish image "$GITHUB_REF_NAME" "$RUNNER_TEMP/release"
        env:
          CONTAINER_REGISTRY: ${{ vars.CONTAINER_REGISTRY }}
          CONTAINER_USER: ${{ github.actor }}
          CONTAINER_TOKEN: ${{ github.token }}

  # Each kind of package is pushed only if its address is set. The registries trust this workflow by its file name, so no
  # token is stored.
  registries:
    if: vars.NUGET_URL != '' || vars.NPM_URL != '' || vars.PYTHON_URL != ''
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      id-token: write
    strategy:
      fail-fast: false
      matrix:
        kind: [nuget, npm, python]
    env:
      NUGET_URL: ${{ vars.NUGET_URL }}
      NPM_URL: ${{ vars.NPM_URL }}
      PYTHON_URL: ${{ vars.PYTHON_URL }}
      IS_WANTED: ${{ vars[format('{0}_URL', matrix.kind)] != '' }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: gh release download "$GITHUB_REF_NAME" --dir "$RUNNER_TEMP/release"
        env:
          GH_TOKEN: ${{ github.token }}
      - if: env.IS_WANTED == 'true' && matrix.kind == 'nuget'
        id: nuget
        uses: NuGet/login@v1
        with:
          user: ${{ vars.NUGET_USER }}
      - if: env.IS_WANTED == 'true' && matrix.kind == 'python'
        run: pipx install 'twine>=6.1'
      - if: env.IS_WANTED == 'true'
        run: scripts/publish ${{ matrix.kind }} "$GITHUB_REF_NAME" "$RUNNER_TEMP/release"
        env:
          NUGET_TOKEN: ${{ steps.nuget.outputs.NUGET_API_KEY }}
