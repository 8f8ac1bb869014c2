# One image for every command of Grapevine. docs/how-to/containers.md describes how to run it.
FROM node:26-slim AS build
WORKDIR /build
COPY . .
# For `grapevine status` and metrics, which show what each process runs: the first 12 digits of the commit.
ARG GRAPEVINE_COMMIT
RUN mkdir /package && npm pack --pack-destination /package
WORKDIR /opt/grapevine
RUN npm install --ignore-scripts --no-audit --no-fund /package/*.tgz

FROM node:26-slim
# Process 1 has to forward signals and to collect ended processes; Node does neither for processes that it did not start.
# Without the system's certificate authorities, Node would print a warning before every command.
RUN apt-get update \
  && apt-get install -y --no-install-recommends ca-certificates tini \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o node -g node /data
# `grapevine init` names this directory for automatic certificates.
RUN ln -s /data /var/lib/grapevine
COPY --from=build /opt/grapevine /opt/grapevine
COPY deploy/healthcheck.mts /opt/grapevine/
# Paths such as data/secrets/cluster.key, the default of `secrets.clusterKeyFile`, are in the volume. The rest of the file system can be
# read-only. Without these addresses, services would only be reachable inside the container.
ENV PATH=/opt/grapevine/node_modules/.bin:$PATH \
  GRAPEVINE_DATA_DIR=/data \
  GRAPEVINE_NODE__HOST=0.0.0.0 \
  GRAPEVINE_BFF_WEB__HOST=0.0.0.0 \
  GRAPEVINE_BFF_MOBILE__HOST=0.0.0.0 \
  GRAPEVINE_BFF_SERVICE__HOST=0.0.0.0 \
  GRAPEVINE_GATEWAY__HOST=0.0.0.0 \
  GRAPEVINE_WEBHOOKS__HOST=0.0.0.0 \
  GRAPEVINE_BRIDGE__HOST=0.0.0.0
WORKDIR /
VOLUME /data
# The user `node`, as a number so that orchestrators can see that it is not root.
USER 1000:1000
EXPOSE 8080 8081 8082 8083 8084 8085 9080 7101 7201/udp
# A node with a longer start is unhealthy until it is ready. Docker does not stop a container for that.
HEALTHCHECK --start-period=60s --interval=10s --timeout=5s CMD ["node", "/opt/grapevine/healthcheck.mts"]
ENTRYPOINT ["tini", "--", "grapevine"]
CMD ["up", "--single"]
