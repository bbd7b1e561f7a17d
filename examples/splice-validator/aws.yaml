# A Splice validator, backed up on AWS (docs/aws/set-up.md).
# `cdk deploy` creates the vault and its keys. `ledgerhold init --outputs outputs.json` then writes them here.

network: my-validator

# Where the stacks are deployed. Check both. `drills` tests a restore of the snapshots (docs/aws/test.md).
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days } }

timeZone: UTC

nodes:
  - name: validator-1
    protocol: splice
    every: 4 hours
    identities:
      url: https://put-your-validator-host-here.example.com/api/validator
      auth:
        tokenUrl: https://put-your-token-host-here.example.com/oauth/token
        clientId: put-your-client-id-here
        # The whole ARN, with the six characters at its end.
        clientSecret: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-secret-here-AbCdEf' }
        audience: https://canton.network.global
    # Identifiers of RDS instances. For Aurora, write rdsCluster instead of rds.
    components:
      validator-app: { rds: put-your-app-database-here }
      participant: { rds: put-your-participant-database-here }
    # `cdk` requires this, or `probe: false` to accept unchecked snapshots.
    # It detects an emptied database or a stalled node. Each component then needs `positions` (docs/aws/set-up.md).
    # probe: { subnets: [subnet-…], securityGroups: [sg-…] }
    # If it is only reachable in a private network:
    # vpc: { id: vpc-…, subnets: [subnet-…], securityGroups: [sg-…] }

# Who gets the alarms:
# notify: { emails: [ops@example.com] }
