# One Torc node in a container: docker build -f packaging/docker/Dockerfile -t torc .
# By default it listens on loopback only. See docs/operating/deploy.md, and compose.yaml for a ring.

FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY . .
# Installs the locked dependencies, builds, and creates the npm package.
RUN npm run pack

FROM node:26-bookworm-slim
COPY --from=build /src/build/torc-*.tgz /tmp/torc.tgz
COPY package-lock.json /tmp/torc-lock.json
# Like `npm install --global`, but with the tested versions of the lock file, and not the newest that the ranges allow.
RUN prefix=$(npm prefix --global) && mkdir -p "$prefix/bin" "$prefix/lib/node_modules/torc" \
  && cd "$prefix/lib/node_modules/torc" \
  && tar -xzf /tmp/torc.tgz --strip-components=1 --no-same-owner && cp /tmp/torc-lock.json package-lock.json \
  && npm ci --omit=dev --ignore-scripts --no-audit --no-fund \
  && ln -s "$PWD/dist/torc/main.js" "$prefix/bin/torc" && rm /tmp/torc.tgz /tmp/torc-lock.json
COPY packaging/docker/entrypoint.sh /usr/local/bin/torc-entrypoint
RUN for name in redis-server valkey-server; do ln -s torc-entrypoint /usr/local/bin/$name; done
RUN install --directory --owner=node --mode=0700 /data
# A fallback for Kubernetes, where a service named torc-metrics overwrites TORC_METRICS_PORT.
RUN echo 'metrics-port = 9464' > /etc/torc.toml
# The data directory if a redis.conf has no `dir`. entrypoint.sh unsets TORC_DATA when a redis.conf is given.
RUN echo 'data = "/data"' >> /etc/torc.toml
USER node
ENV TORC_DATA=/data TORC_METRICS_PORT=9464 TORC_CONFIG=/etc/torc.toml
VOLUME /data
# The metrics port needs no password, and stays on loopback whatever the client port is.
# `agent: false` bypasses the proxy that NODE_USE_ENV_PROXY would apply.
HEALTHCHECK --interval=10s --timeout=5s --start-period=10m \
  CMD ["node", "-e", "require('node:http').get(`http://127.0.0.1:${process.env.TORC_METRICS_PORT}/health`, { agent: false }, ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1)).on('error', () => process.exit(1))"]
# The script replaces itself with torc, as PID 1, so that the node receives SIGTERM and shuts down cleanly.
ENTRYPOINT ["torc-entrypoint"]
CMD ["start"]
