# The chain of a consortium, backed up on AWS (docs/aws/set-up.md).
# `cdk deploy` creates the vault and its keys. `ledgerhold init --outputs outputs.json` then writes them here.

network: my-consortium

# Where the stacks are deployed. Check both.
# `drills` restores the chain once a month in Fargate. That needs Docker, and `ledgerhold plan` prices it (docs/aws/test.md).
aws: { account: '111111111111', region: eu-central-1, drills: { every: 30 days, fargate: {} } }

timeZone: UTC

nodes:
  - name: consortium
    protocol: ethereum
    client: besu
    enabled: true
    timesADay: 4
    # The node that blocks are read from, and those that must agree with it.
    monitor: { rpc: 'https://put-your-monitor-here.example.com' }
    validators:
      - { name: bank-a, rpc: 'https://put-your-validator-here.example.com' }
    # The genesis that the nodes run with, and an image of their client for the restore tests.
    restore: { genesis: ./genesis.json, image: 'put-your-client-image-here:version' }
    # If it is only reachable in a private network:
    # vpc: { id: vpc-…, subnets: [subnet-…], securityGroups: [sg-…] }

# Who gets the alarms:
# notify: { emails: [ops@example.com] }
