# The image of `ledgerhold`: docker build --tag ledgerhold .
# BASE needs Debian's apt, Node.js 26.14 or later, and npm.
ARG BASE=default
# Debian 13 has kubectl 1.32, and Debian 12 only 1.20. Dependabot follows this line, but no variable.
FROM node:26-trixie-slim AS default

FROM ${BASE} AS build
WORKDIR /opt/ledgerhold
COPY package.json package-lock.json ./
# No package needs its install script here, and our own need the sources.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN node scripts/build.ts && chmod 755 dist/ledgerhold.js
# The SDKs of Google and Azure are optional peers, which pruning would remove.
RUN for sdk in @google-cloud/storage @azure/storage-blob @azure/identity; do \
    npm pkg delete "devDependencies.$sdk" "peerDependenciesMeta.$sdk"; \
  done \
  && npm prune --omit=dev --ignore-scripts --no-audit --no-fund

FROM ${BASE}
# Dumps and restore tests use the server's own version. Those that the base's sources lack come from apt.postgresql.org.
ARG POSTGRES="14 15 16 17 18"
# en_US is the locale of the `postgres` image's databases. libnss-unknown names any user id, as initdb demands. It comes
# last, because with it adduser finds no free id.
RUN export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 \
  && apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates postgresql-common kubernetes-client locales \
  && localedef --inputfile=en_US --charmap=UTF-8 en_US.UTF-8 \
  && echo 'create_main_cluster = false' >> /etc/postgresql-common/createcluster.conf \
  && servers=$(printf 'postgresql-%s ' $POSTGRES) \
  && { apt-get install --simulate $servers > /dev/null 2>&1 || /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y; } \
  && apt-get install --yes --no-install-recommends $servers \
  && apt-get install --yes --no-install-recommends libnss-unknown \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o 1000 -g 1000 -m 0700 /var/lib/ledgerhold \
  && ln -s /opt/ledgerhold/dist/ledgerhold.js /usr/local/bin/ledgerhold

COPY --from=build /opt/ledgerhold/node_modules /opt/ledgerhold/node_modules
COPY --from=build /opt/ledgerhold/package.json /opt/ledgerhold/package.json
COPY --from=build /opt/ledgerhold/dist /opt/ledgerhold/dist
COPY --from=build /opt/ledgerhold/docs /opt/ledgerhold/docs
COPY --from=build /opt/ledgerhold/examples /opt/ledgerhold/examples
COPY --from=build /opt/ledgerhold/LICENSE /opt/ledgerhold/LICENSE

# Only /var/lib/ledgerhold and /tmp are written, so the root can be read-only.
ENV LEDGERHOLD_CONFIG=/etc/ledgerhold/ledgerhold.yaml
ENV STATE_DIRECTORY=/var/lib/ledgerhold
ENV HOME=/var/lib/ledgerhold
WORKDIR /var/lib/ledgerhold
# A number, because Kubernetes cannot check `runAsNonRoot` for a name.
USER 1000:1000
EXPOSE 9464
ENTRYPOINT ["node", "/opt/ledgerhold/dist/ledgerhold.js"]
CMD ["serve", "--listen", ":9464", "--log-format", "json"]
