# ande-node and ande in a small image without a shell.
#
#   docker build -f deploy/Dockerfile -t ande:local .
#
# With programs that were built before, and any base that has their libraries (BuildKit skips the
# compiler's stage then):
#
#   docker build -f deploy/Dockerfile -t ande:local \
#     --build-arg PROGRAMS=built-before --build-arg BASE=debian:bookworm-slim DIRECTORY-OF-THE-PROGRAMS
ARG RUST=rust:1.95-bookworm
ARG BASE=gcr.io/distroless/cc-debian12:nonroot
ARG PROGRAMS=from-source

FROM ${RUST} AS from-source
WORKDIR /src
COPY . .
# The revision that the programs name.
ARG ANDE_GIT_SHA
RUN cargo build --release --locked --package ande-node --package ande-cli --features packaged \
    && install -D --strip --target-directory /out target/release/ande-node target/release/ande \
    && mkdir -p /data/ande

FROM scratch AS built-before
COPY ande-node ande /out/
WORKDIR /data/ande

FROM ${PROGRAMS} AS programs

FROM ${BASE}
COPY --from=programs /out/ande-node /out/ande /usr/bin/
# A volume takes owner and mode of the directory that it is mounted on, and ANDE_UID may be another. Only what is
# in a copied directory gets the mode.
COPY --from=programs --chown=10001:10001 --chmod=1777 /data/ /var/lib/
USER 10001:10001
WORKDIR /var/lib/ande
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=4s --start-period=60s CMD ["/usr/bin/ande", "healthcheck"]
ENTRYPOINT ["/usr/bin/ande-node"]
CMD ["--config", "/etc/ande/node.toml"]
