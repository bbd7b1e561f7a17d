# A Splice validator, seen from a container in its network. Replace each value that is marked with put-your.
# The paths are the same in the Helm chart, so this also serves as its `config`.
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
      auth:
        tokenUrl: https://put-your-login-host-here/oauth/token
        clientId: put-your-client-id-here
        clientSecret: { file: /run/secrets/ledgerhold/client-secret }
        audience: https://canton.network.global
    components:
      # Each file has one line, such as postgres://cnadmin:PASSWORD@postgres-splice/validator
      validator-app: { postgres: { url: { file: /run/secrets/ledgerhold/validator-db-url } } }
      participant: { postgres: { url: { file: /run/secrets/ledgerhold/participant-db-url } } }

retention: { keepLast: 12, daily: 14, weekly: 2 }
