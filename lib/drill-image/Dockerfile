# The tasks that test restores. Their context is made when the stack is: this file, and the bundled program.
ARG CLIENT_IMAGE=node:26-bookworm-slim

# Node.js with its libraries and their loader, because a client's image may have another C library.
FROM node:26-bookworm-slim AS runtime
SHELL ["/bin/bash", "-o", "pipefail", "-c"]
RUN mkdir /runtime && ldd /usr/local/bin/node | grep -o '/[^ ]*' | xargs cp -L -t /runtime /usr/local/bin/node

FROM ${CLIENT_IMAGE} AS chain
COPY --from=runtime /runtime /ledgerhold
COPY index.mjs /ledgerhold/index.mjs
USER 1000:1000
ENV HOME=/tmp
WORKDIR /tmp
ENTRYPOINT ["/ledgerhold/ld-linux-x86-64.so.2", "--library-path", "/ledgerhold", "/ledgerhold/node", "/ledgerhold/index.mjs"]

# A dump is restored into its server's own version, with its own locale.
FROM node:26-bookworm-slim AS sets
RUN export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 \
  && apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates postgresql-common locales-all \
  && echo 'create_main_cluster = false' >> /etc/postgresql-common/createcluster.conf \
  && /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y \
  && apt-get install --yes --no-install-recommends postgresql-14 postgresql-15 postgresql-16 postgresql-17 postgresql-18 \
  && rm -rf /var/lib/apt/lists/*
COPY index.mjs copy-worker.mjs /ledgerhold/
USER node
WORKDIR /tmp
ENTRYPOINT ["node", "/ledgerhold/index.mjs"]
