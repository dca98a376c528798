name: dist

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  dist:
    runs-on: ubuntu-24.04
    # The programs need the glibc that they were built with, or a later one. Debian 12 is the platform that we test.
    container:
      image: rust:1.95-bookworm
      options: --init
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install
      - run: cargo xtask dist
      - name: Install the package
        run: apt-get update && apt-get install -y jq ./target/dist/*.deb
      - name: Make a payment
        shell: bash
        run: |
          cd "$(mktemp -d)"
          synod up --detach --ports auto --engine raft --wallet alice=1btc --wallet bob
          trap 'synod down' EXIT
          txid=$(synod wallet -w alice send bob 0.1btc --yes)
          synod wait --tx "$txid"
          synod wallet -w bob balance --json | jq -e '.data.total_sat == 10000000'
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          if-no-files-found: error
          path: |
            target/dist/*.tar.gz
            target/dist/*.deb
            target/dist/SHA256SUMS
