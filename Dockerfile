# The server, built from source, as a user without privileges.
#
#   docker build --tag mles .
#   docker run --rm -it --volume mles:/var/lib/mles mles setup example.org --name Alice
#
# The second command prints the command that starts the server. See docs/install.md.

FROM rust:1-slim-bookworm AS build
WORKDIR /mles
COPY . .
RUN cargo build --profile dist --locked && strip target/dist/mles

FROM debian:bookworm-slim
# curl is for the health check: it takes a client that speaks TLS. ca-certificates is for connections to
# other servers, such as that of the authority that signs the server's certificate.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install --no-install-recommends --yes ca-certificates curl \
    && rm -rf /var/lib/apt/lists/* \
    && install --directory --owner=10001 --group=10001 --mode=700 /var/lib/mles
COPY --from=build /mles/target/dist/mles /usr/local/bin/mles
USER 10001:10001
# A port that needs no privileges, and where the server keeps the certificate that it makes itself, its history and its
# push subscriptions: on a volume they outlive the container.
ENV MLES_PORT=8443 XDG_DATA_HOME=/var/lib MLES_HISTORY_FILE=/var/lib/mles/history.db
# Makes mles setup print commands for a container.
ENV MLES_IN_CONTAINER=1
EXPOSE 8443
# 200, also with as many sessions as it takes. A port given by option is not known here: set MLES_PORT.
HEALTHCHECK --interval=30s --timeout=5s --start-period=10s \
    CMD ["sh", "-c", "exec curl -fsSk --noproxy '*' -o /dev/null \"https://localhost:$MLES_PORT/healthz\""]
ENTRYPOINT ["/usr/local/bin/mles"]
