name: Set up
description: Installs the .NET SDK and Node.js, and on request what the tests with real nodes need.
inputs:
  real-nodes:
    description: >-
      Also provide libfaketime and the command as-root. Without root, the tests skip network namespaces, mounted disks, and
      clients that they must install.
    default: "false"
runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@v6
      with:
        dotnet-version: 11.0.x
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - if: inputs.real-nodes == 'true'
      shell: bash
      run: pipx install 'ruff==0.16.*'
    - if: inputs.real-nodes == 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/real-nodes"'
