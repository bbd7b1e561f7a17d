#!/bin/sh
# Prints the config of the provider of docs/sizing.md. That config is only for its estimate:
#   sh examples/sizing/provider.sh 40 > provider.yaml
#   ledgerhold plan --config provider.yaml --size 40GiB
set -eu
count=${1:?give the number of validators}
secrets=arn:aws:secretsmanager:eu-central-1:111111111111:secret

cat <<END
network: provider
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days }, snapshotQuota: $((count * 41)) }
retention: { keepLast: 6, daily: 7 }
# Before a deployment, add your own public age key as encryption.recipients. Without it, plan warns and cdk refuses.
secondVault:
  s3: { bucket: example-second-bucket, region: eu-west-1, account: '222222222222' }
  retention: { keepLast: 6, daily: 7 }
  snapshotQuota: $((count * 41))
nodes:
END

for n in $(seq "$count"); do
  cat <<END
  - name: validator-$n
    protocol: splice
    every: 4 hours
    identities:
      url: https://validator-$n.example.com/api/validator
      auth:
        tokenUrl: https://login.example.com/oauth/token
        clientId: backup
        clientSecret: { secretsManager: '$secrets:validator-$n-AbCdEf' }
    components:
      validator-app: { rds: app-$n, positions: { url: { secretsManager: '$secrets:app-$n-AbCdEf' } } }
      participant: { rds: participant-$n, positions: { url: { secretsManager: '$secrets:participant-$n-AbCdEf' } } }
    probe: { subnets: [subnet-0a1b2c3d4e5f67890], securityGroups: [sg-0a1b2c3d4e5f67890] }
END
done
