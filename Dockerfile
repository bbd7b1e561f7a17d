# The image of `ledgerhold`: docker build --tag ledgerhold .
FROM node:24-bookworm-slim AS build
WORKDIR /opt/ledgerhold
COPY package.json package-lock.json ./
# No package needs its install script here, and one of them would download a second Node.js.
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN node scripts/build.ts && chmod 755 dist/ledgerhold.js
# The SDKs of Google and Azure are optional peers, which pruning would remove.
RUN for sdk in @google-cloud/storage @azure/storage-blob @azure/identity; do \
    npm pkg delete "devDependencies.$sdk" "peerDependenciesMeta.$sdk"; \
  done \
  && npm prune --omit=dev --ignore-scripts --no-audit --no-fund

FROM node:24-bookworm-slim
# Dumps and restore tests use the server's own version, so each version is here, from PostgreSQL's own packages.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates postgresql-common \
  && /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y \
  && echo 'create_main_cluster = false' >> /etc/postgresql-common/createcluster.conf \
  && apt-get install --yes --no-install-recommends postgresql-14 postgresql-15 postgresql-16 postgresql-17 postgresql-18 \
    kubernetes-client \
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
