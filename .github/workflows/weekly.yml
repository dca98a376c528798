name: weekly

on:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-deny
      # All workspaces share deny.toml, and none has every crate that it names.
      - shell: bash
        run: |
          git ls-files ':(glob)**/Cargo.lock' | sed 's/lock$/toml/' |
            xargs --verbose -I {} cargo deny --locked --workspace --manifest-path {} check --allow advisory-not-detected advisories

  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      modes: ${{ steps.list.outputs.modes }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          sweeps=$(./test.sh --sweep | awk -v seed="${GITHUB_RUN_NUMBER}000" '!/\(needs / { print "--sweep " $1 (/\[--seed\]/ ? " --seed " seed : "") }')
          echo "modes=$(jq -Rnc '["--all", inputs]' <<<"$sweeps")" >>"$GITHUB_OUTPUT"

  # A runner has six hours and 14 GB of disk, so each sweep gets its own.
  test:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    strategy:
      fail-fast: false
      max-parallel: 8
      matrix:
        mode: ${{ fromJSON(needs.list.outputs.modes) }}
    # The tests install Debian's packages, and create network namespaces and containers.
    container:
      image: rust:1.95-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # Some sweeps take earlier releases from git.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/rust
        with:
          save-cache: ${{ matrix.mode == '--all' }}
      - run: testing/vectors.sh
      - run: ./test.sh ${{ matrix.mode }}
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: logs ${{ matrix.mode }}
          path: target/reports
