# The keys of a MultiChain node, backed up on AWS (docs/aws/set-up.md).
# `cdk deploy` creates the vault and its keys. `ledgerhold init --outputs outputs.json` then writes them here.

network: my-chain

# Where the stacks are deployed. Check both.
aws: { account: '111111111111', region: eu-central-1 }

timeZone: UTC

nodes:
  - name: master
    protocol: multichain
    every: 1 hour
    blockchain: put-your-chain-here
    rpc: https://put-your-node-here.example.com
    auth:
      user: multichainrpc
      # The whole ARN, with the six characters at its end.
      password: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:put-your-secret-here-AbCdEf' }
    # If it is only reachable in a private network:
    # vpc: { id: vpc-…, subnets: [subnet-…], securityGroups: [sg-…] }

# Who gets the alarms:
# notify: { emails: [ops@example.com] }
