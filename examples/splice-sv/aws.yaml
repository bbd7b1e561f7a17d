# A Splice super validator, backed up on AWS (docs/aws/set-up.md).
# `cdk deploy` creates the vault and its keys. `ledgerhold init --outputs outputs.json` then writes them here.

network: my-super-validator

# Where the stacks are deployed. Check both. `drills` tests a restore of the snapshots (docs/aws/test.md).
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days } }

timeZone: UTC

nodes:
  - name: sv-1
    protocol: splice-sv
    every: 4 hours
    # The snapshots of four instances. To keep more, first raise the account's quota (docs/snapshot-quota.md).
    retention: { keepLast: 6, daily: 7 }
    identities:
      url: https://put-your-sv-host-here.example.com/api/sv
      auth:
        tokenUrl: https://put-your-token-host-here.example.com/oauth/token
        clientId: put-your-client-id-here
        # The whole ARN, with the six characters at its end.
        clientSecret: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-secret-here-AbCdEf' }
        audience: https://canton.network.global
    # Identifiers of RDS instances. For Aurora, write rdsCluster instead of rds.
    # `positions` is the login and the database that the archive dumps.
    components:
      apps:
        role: app
        rds: put-your-apps-database-here
        positions:
          url: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-apps-login-here-AbCdEf' }
          databaseName: put-your-scan-db-name-here
      participant:
        rds: put-your-participant-database-here
        positions:
          url: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-participant-login-here-AbCdEf' }
          databaseName: put-your-participant-db-name-here
      mediator:
        rds: put-your-mediator-database-here
        positions:
          url: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-mediator-login-here-AbCdEf' }
          databaseName: put-your-mediator-db-name-here
      sequencer:
        rds: put-your-sequencer-database-here
        positions:
          url: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-sequencer-login-here-AbCdEf' }
          databaseName: put-your-sequencer-db-name-here
    # The network requires a super validator to keep its history from genesis, without gaps. Snapshots cannot, so this also
    # stores dumps (docs/aws/keep.md). `every` must be shorter than the pruning window, and `cdk deploy` needs Docker.
    archive:
      every: 7 days
      retention: { keepLast: 2, history: forever }
      vpc: { id: put-your-vpc-0a1b2c3d-here, subnets: [put-your-subnet-0a1b2c3d-here], securityGroups: [put-your-sg-0a1b2c3d-here] }
    # `cdk` requires this, or `probe: false` to accept unchecked snapshots.
    # It detects an emptied database or a stalled node (docs/aws/set-up.md).
    # probe: { subnets: [subnet-…], securityGroups: [sg-…] }
    # If it is only reachable in a private network:
    # vpc: { id: vpc-…, subnets: [subnet-…], securityGroups: [sg-…] }

# Who gets the alarms:
# notify: { emails: [ops@example.com] }
