# The programs of the workspace in one image. The base images are arguments, so that an installation
# without access to a public registry can use its own.
ARG BUILD_IMAGE=rust:1.95-bookworm
ARG RUN_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked && mkdir /out \
    && cp target/release/synod target/release/synod-node target/release/synod-miner \
          target/release/synod-validator target/release/synod-explorer target/release/synod-wallet \
          target/release/synod-wallet-cold target/release/synod-rpc /out/ \
    && strip --strip-debug /out/*

FROM ${RUN_IMAGE}
COPY --from=build /out/ /usr/local/bin/
# Root certificates for https:// URLs. A bundle of the base image in /etc/ssl/certs takes precedence.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/cert.pem
COPY docker/synod-container /usr/local/bin/
COPY docker/devnet.toml /etc/synod/devnet.toml
# The user is nobody in particular. A new volume takes the owner of the directory that it covers.
RUN chmod 755 /usr/local/bin/synod-container && chmod 644 /etc/synod/devnet.toml \
    && install -d -o 10001 -g 10001 /data
USER 10001:10001
ENV SYNOD_WALLET_DIR=/data/wallets
ENTRYPOINT []
CMD ["synod", "--help"]
