# One Torc node in a container: docker build -f packaging/docker/Dockerfile -t torc .
# It listens on loopback until it is given another address and credentials, as in compose.yaml: docs/operating/services.md.

FROM node:24-bookworm-slim AS build
WORKDIR /src
COPY . .
# Installs the locked dependencies, builds, and packs what people install.
RUN npm run pack

FROM node:24-bookworm-slim
COPY --from=build /src/build/torc-*.tgz /tmp/torc.tgz
RUN npm install --global --ignore-scripts --no-audit --no-fund /tmp/torc.tgz && rm /tmp/torc.tgz
RUN install --directory --owner=node --mode=0700 /data
# In Kubernetes a service named torc-metrics takes the place of the variable below.
RUN echo 'metrics-port = 9464' > /etc/torc.toml
USER node
ENV TORC_DATA=/data TORC_METRICS_PORT=9464 TORC_CONFIG=/etc/torc.toml
VOLUME /data
HEALTHCHECK --interval=10s --timeout=5s --start-period=10m \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.TORC_METRICS_PORT}/health`).then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
# torc itself is the first process: it hears the signal that asks for a clean stop.
ENTRYPOINT ["torc"]
CMD ["start"]
