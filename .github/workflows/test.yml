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
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/rust
      - name: Formatting and Clippy
        run: ./test.sh --lint
      - name: All Rust tests, with the layer check and the wallet's integration tests
        run: ./test.sh --quick
      - name: Open the data of earlier releases
        run: SYNOD_JUNIT=$PWD/target/reports/releases.xml testing/acceptance/run.sh tests -n 2 -k test_release
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: junit
          path: target/reports
