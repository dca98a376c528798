name: rust
description: Installs the toolchain and nextest, and restores the compiled dependencies.

runs:
  using: composite
  steps:
    - run: rustup toolchain install
      shell: bash
    - uses: Swatinem/rust-cache@v2
    - uses: taiki-e/install-action@v2
      with:
        tool: cargo-nextest
