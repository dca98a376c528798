name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests install Debian's packages, and create network namespaces and containers.
    container:
      image: rust:1.95-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The recent commits decide which jobs go first.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/rust
      - run: testing/vectors.sh
      - run: ./test.sh --for 60
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: logs
          path: target/reports
