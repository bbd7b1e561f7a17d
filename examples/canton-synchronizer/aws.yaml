# A Canton synchronizer, backed up on AWS (docs/aws/set-up.md).
# `cdk deploy` creates the vault and its keys. `ledgerhold init --outputs outputs.json` then writes them here.

network: my-synchronizer

# Where the stacks are deployed. Check both. `drills` tests a restore of the snapshots (docs/aws/test.md).
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days } }

timeZone: UTC

nodes:
  - name: synchronizer-1
    protocol: canton
    every: 4 hours
    # The snapshots of three instances. To keep more, first raise the account's quota (docs/snapshot-quota.md).
    retention: { keepLast: 12, daily: 7, weekly: 2 }
    # Identifiers of RDS instances. For Aurora, write rdsCluster instead of rds.
    components:
      participant: { rds: put-your-participant-database-here }
      mediator: { rds: put-your-mediator-database-here }
      sequencer: { rds: put-your-sequencer-database-here }
    # `cdk` requires this, or `probe: false` to accept unchecked snapshots.
    # It detects an emptied database or a stalled node. Each component then needs `positions` (docs/aws/set-up.md).
    # probe: { subnets: [subnet-…], securityGroups: [sg-…] }
    # If it is only reachable in a private network:
    # vpc: { id: vpc-…, subnets: [subnet-…], securityGroups: [sg-…] }

# Who gets the alarms:
# notify: { emails: [ops@example.com] }
