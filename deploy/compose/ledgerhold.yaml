# A Splice validator, seen from a container in its network. Replace each value that is marked with put-your.
network: my-validator

# Best a bucket or another disk: { s3: { bucket: my-backups, region: eu-central-1, account: '111111111111' } }
vault: { folder: /var/lib/ledgerhold/vault }

encryption:
  recipients:
    - age1-put-your-recipient-here

signing: { keyFile: /run/secrets/ledgerhold/signing-key.pem }

nodes:
  - name: validator-1
    protocol: splice
    every: 4 hours
    identities:
      url: http://validator:5003/api/validator
      # Splice's default, without authentication. After `start.sh -a`, see docs/protocols/splice.md.
      auth: { unsafe: { user: ledger-api-user, audience: 'https://validator.example.com' } }
    components:
      # The file has SPLICE_DB_PASSWORD of Splice's .env.
      validator-app:
        postgres:
          url: postgres://cnadmin@postgres-splice/validator
          password: { file: /run/secrets/ledgerhold/db-password }
      participant:
        postgres:
          # After `start.sh -m ID`, and before Splice 0.6.8, the name is participant-ID.
          url: postgres://cnadmin@postgres-splice/participant
          password: { file: /run/secrets/ledgerhold/db-password }

retention: { keepLast: 12, daily: 14, weekly: 2 }

# The folder needs room for a restored copy of the databases.
restoreTests: { every: 7 days, dir: /var/lib/ledgerhold }
