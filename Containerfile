# Container image of the server. See docs/guides/installation.md.
FROM debian:13 AS build
COPY . /src
WORKDIR /src
RUN scripts/package

FROM debian:13-slim
COPY --from=build /src/build/release/packages/ /tmp/packages/
RUN apt-get update && apt-get install -y --no-install-recommends /tmp/packages/*.deb \
  && rm -rf /tmp/packages /var/lib/apt/lists/* \
  && mkdir /data && chown ostraka:ostraka /data
USER ostraka
VOLUME /data
EXPOSE 2379 6379 7379 8379
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s --start-period=10s CMD ["ostraka", "status"]
# Reachable from outside the container: give a password by OSTRAKA_REQUIREPASS, or --insecure.
ENTRYPOINT ["ostraka", "server", "--data-dir", "/data", "--redis", "0.0.0.0:6379", "--http", "0.0.0.0:8379"]
