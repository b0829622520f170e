# ande-node, ande-signer and ande in a small image without a shell.
#
#   docker build -f deploy/Dockerfile -t ande:local .
#
# With programs that were built before, and any base that has their libraries (BuildKit skips the
# compiler's stage then):
#
#   docker build -f deploy/Dockerfile -t ande:local \
#     --build-arg PROGRAMS=built-before --build-arg BASE=debian:trixie-slim DIRECTORY-OF-THE-PROGRAMS
#
# To run the signer, pass `--entrypoint ande-signer --no-healthcheck` and mount a volume at /var/lib/ande-signer.
ARG RUST=rust:1.100-trixie
ARG NODE=node:26-trixie-slim
ARG BASE=gcr.io/distroless/cc-debian13:nonroot
ARG PROGRAMS=from-source

FROM ${NODE} AS portal
WORKDIR /src/web
COPY web .
COPY crates/base/contracts/abi /src/crates/base/contracts/abi
COPY crates/base/contracts/src/error /src/crates/base/contracts/src/error
RUN npm install --no-save && npm run build --workspace portal

FROM ${RUST} AS from-source
WORKDIR /src
COPY . .
# The revision that the programs name.
ARG ANDE_GIT_SHA
RUN cargo build --release --locked --package ande-node --package ande-signer --package ande-cli --features packaged \
    && install -D --strip --target-directory /out target/release/ande-node target/release/ande-signer target/release/ande \
    && mkdir -p /data/ande /data/ande-signer
COPY --from=portal /src/web/portal/dist/ /share/portal/

FROM scratch AS built-before
COPY ande-node ande-signer ande /out/
# An image of binaries that were built before has no portal.
WORKDIR /share
WORKDIR /data/ande-signer
WORKDIR /data/ande

FROM ${PROGRAMS} AS programs

FROM ${BASE}
COPY --from=programs /out/ /usr/bin/
COPY --from=programs /share/ /usr/share/ande/
# A volume takes owner and mode of the directory that it is mounted on, and ANDE_UID may be another. Only what is
# in a copied directory gets the mode.
COPY --from=programs --chown=10001:10001 --chmod=1777 /data/ /var/lib/
USER 10001:10001
WORKDIR /var/lib/ande
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=4s --start-period=60s CMD ["/usr/bin/ande", "healthcheck"]
ENTRYPOINT ["/usr/bin/ande-node"]
CMD ["--config", "/etc/ande/node.toml"]
