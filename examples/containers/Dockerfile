# From the top of the repository:
#   docker build -f examples/containers/Dockerfile -t phi:0.7.0 .
FROM swift:6.3-bookworm AS build
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev python3
COPY . /phi
RUN /phi/tools/package --only debian --output /dist

FROM debian:bookworm-slim
RUN --mount=from=build,source=/dist,target=/dist \
    apt-get update && apt-get install -y --no-install-recommends /dist/*.deb ca-certificates curl \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -o 10001 -g 10001 /var/lib/phi
USER 10001:10001
# It binds every port to loopback. compose.yaml and kubernetes.yaml open them.
ENV PHI_CONFIG=/etc/phi/phi.yaml
VOLUME /var/lib/phi
EXPOSE 7710 7711 7712 7780
HEALTHCHECK --interval=10s --start-period=1m CMD ["curl", "--fail", "--silent", "http://127.0.0.1:7780/livez"]
CMD ["phi", "detect"]
