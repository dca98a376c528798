name: dist

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

# A job uploads its files only after each of them has made a payment, and `publish` takes what was uploaded.
jobs:
  packages:
    strategy:
      fail-fast: false
      matrix:
        # The programs need the glibc that they were built with, or a later one. Debian 12 is the platform that we test.
        include:
          - { runner: ubuntu-24.04, image: "rust:1.95-bookworm" }
          - { runner: ubuntu-24.04-arm, image: "rust:1.95-bookworm" }
          - { runner: macos-15, image: "" }
    runs-on: ${{ matrix.runner }}
    # With an empty image, the job runs on the runner itself.
    container:
      image: ${{ matrix.image }}
      options: --init
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - if: runner.os == 'Linux'
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          apt-get update
          apt-get install -y jq
      - if: runner.os == 'macOS'
        name: Install a protoc that raft-proto's build accepts
        working-directory: ${{ runner.temp }}
        run: |
          curl -fsSLo protoc.zip https://github.com/protocolbuffers/protobuf/releases/download/v21.12/protoc-21.12-osx-aarch_64.zip
          shasum -a 256 -c <<<"96839af0caed64352442fc8236f4bdf7c1cd6efcfaa98fa5db37307a73fc7c70  protoc.zip"
          unzip -q protoc.zip -d protoc
          echo "PROTOC=$PWD/protoc/bin/protoc" >>"$GITHUB_ENV"
      - run: rustup toolchain install
      - run: cargo xtask dist
      - name: Make a payment with each file
        run: |
          shopt -s nullglob
          for file in ./target/dist/*.tar.gz ./target/dist/*.deb; do .github/pay.sh "$file"; done
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.runner }}
          if-no-files-found: error
          path: |
            target/dist/*.tar.gz
            target/dist/*.deb

  images:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: docker build --tag synod .
      - run: docker build --tag synod-testnet --target testnet .
      - run: .github/pay.sh synod
      - run: .github/pay.sh synod-testnet
      - run: docker save --output ${{ matrix.architecture }}.tar synod synod-testnet
      - uses: actions/upload-artifact@v7
        with:
          name: images-${{ matrix.architecture }}
          if-no-files-found: error
          path: ${{ matrix.architecture }}.tar

  publish:
    needs: [packages, images]
    # It runs after failures too, since only Linux on x86-64 is required.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
    steps:
      - uses: actions/download-artifact@v8
        with: { pattern: packages-*, path: packages, merge-multiple: true }
      - uses: actions/download-artifact@v8
        with: { pattern: images-*, path: images, merge-multiple: true }
      - name: Require the files for x86-64, with the version of the tag
        run: ls "packages/synod-${GITHUB_REF_NAME#v}-x86_64-unknown-linux-gnu.tar.gz" images/amd64.tar
      - name: Publish the images
        run: |
          : "${REGISTRY:?set the variable IMAGE_REGISTRY of the repository, as contributing/releases.md says}"
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          version=${GITHUB_REF_NAME#v}
          for image in synod synod-testnet; do
            name=$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/$image
            parts=()
            for file in images/*.tar; do
              part=$name:$version-$(basename "$file" .tar)
              docker load --input "$file"
              docker tag "$image" "$part"
              docker push "$part"
              parts+=("$part")
            done
            docker buildx imagetools create --tag "$name:$version" "${parts[@]}"
          done
      - name: Publish the release
        working-directory: packages
        # The release exists if a failed platform was run again.
        run: |
          sha256sum synod* >SHA256SUMS
          if gh release view "$GITHUB_REF_NAME" >/dev/null; then
            gh release upload "$GITHUB_REF_NAME" --clobber ./*
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --title "Synod ${GITHUB_REF_NAME#v}" \
              --notes "See [the changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)." ./*
          fi
