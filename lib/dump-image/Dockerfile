# The task that dumps one database. Its context is made when the stack is: this file, and the program as one file.
FROM node:26-bookworm-slim

# From PostgreSQL's own packages every version that a server may have: a dump is taken by the server's own pg_dump.
RUN export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 \
  && apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates postgresql-common \
  && /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y \
  && apt-get install --yes --no-install-recommends postgresql-client-14 postgresql-client-15 postgresql-client-16 \
    postgresql-client-17 postgresql-client-18 \
  && rm -rf /var/lib/apt/lists/*

# The certificate authorities of RDS, only if a node has `fargate.verifyTls`.
ARG RDS_CA_URL
ENV RDS_CA_FILE=/etc/ssl/rds.pem
RUN [ -z "$RDS_CA_URL" ] || { /usr/lib/apt/apt-helper download-file "$RDS_CA_URL" "$RDS_CA_FILE" && chmod 644 "$RDS_CA_FILE"; }

COPY index.mjs /app/index.mjs
USER node
WORKDIR /tmp
ENTRYPOINT ["node", "/app/index.mjs"]
