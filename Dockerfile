# Two images: the programs of the workspace, and with `--target testnet` a test network that starts by itself.
# The base images are arguments, so that an installation without access to a public registry can use its own.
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

FROM ${RUN_IMAGE} AS programs
COPY --from=build /out/ /usr/local/bin/
# Root certificates for https:// URLs. A bundle of the base image in /etc/ssl/certs takes precedence.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/cert.pem
COPY docker/synod-container docker/synod-testnet /usr/local/bin/
COPY docker/devnet.toml /etc/synod/devnet.toml
# The user is nobody in particular. A new volume takes the owner of the directory that it covers.
RUN chmod 755 /usr/local/bin/synod-container /usr/local/bin/synod-testnet && chmod 644 /etc/synod/devnet.toml \
    && install -d -o 10001 -g 10001 /data
USER 10001:10001

FROM programs AS testnet
# Commands of `docker exec` find the network by this variable too.
ENV SYNOD_DATA=/data/network
VOLUME /data
# The shared HTTP port, Electrum and ZMQ.
EXPOSE 9300 9329 9338
# Tests wait for the first success, so the interval is short. The retries allow five minutes for the start: during a
# --start-period, current Docker checks only every five seconds, and Docker before 25 refuses --start-interval.
HEALTHCHECK --interval=2s --timeout=10s --retries=150 CMD ["synod", "health", "http://127.0.0.1:9300"]
ENTRYPOINT ["synod-testnet"]

# The last stage is what a build without --target gives.
FROM programs
ENV SYNOD_WALLET_DIR=/data/wallets
ENTRYPOINT []
CMD ["synod", "--help"]
