# From the top of the repository, this compiles Phi:
#   docker build -f examples/containers/Dockerfile -t phi:0.11.0 .
# With --build-arg PACKAGES=dist, it compiles nothing, and installs the two Debian packages in dist/.
ARG PACKAGES=compiled

FROM swift:6.3-bookworm AS compiled
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev python3
COPY . /phi
RUN /phi/tools/package --only debian --output /dist

FROM scratch AS dist
COPY dist /dist

FROM ${PACKAGES} AS packages

FROM debian:bookworm-slim
# The hooks need curl and jq, and Prometheus's alerts link to the manual, which this base image would leave out.
# The copy of ping has no file capability, so it also starts in a container that drops all capabilities.
RUN --mount=from=packages,source=/dist,target=/dist \
    apt-get update \
    && apt-get install -y --no-install-recommends -o 'DPkg::Options::=--path-include=/usr/share/doc/phi/*' \
        /dist/phi*_0.11.0_"$(dpkg --print-architecture)".deb ca-certificates curl iputils-ping jq \
    && rm -rf /var/lib/apt/lists/* \
    && install /bin/ping /usr/local/bin/ping \
    && install -d -o 10001 -g 10001 /var/lib/phi
COPY --chmod=755 examples/containers/phi-health /usr/local/bin/phi-health
USER 10001:10001
WORKDIR /var/lib/phi
# It binds every port to loopback. compose.yaml and kubernetes.yaml open them.
ENV PHI_CONFIG=/etc/phi/phi.yaml
# The state goes to the volume, unless the configuration names another directory.
ENV STATE_DIRECTORY=/var/lib/phi
# The detector leaves its HTTP address here for the health check. It is writable even under a read-only root.
ENV RUNTIME_DIRECTORY=/dev/shm
VOLUME /var/lib/phi
EXPOSE 7710 7711 7712 7780
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m CMD ["phi-health"]
CMD ["phi", "detect"]
