# The secret of a Core Lightning node, and what its peers need to close its channels.
# The database of the channels is no part of this: `ledgerhold lightning setup` replicates it, write by write.
# What to do with this file:
#   1. replace each value that is marked with put-your
#   2. ledgerhold doctor     checks the config, and changes nothing
#   3. ledgerhold backup     takes the first backup
#   4. ledgerhold verify     verifies it
# Run it on the node's machine and as the node's user. Paths are relative to this file.

# One name for all that this file describes: lower-case letters, digits, hyphens.
network: my-lightning

# Where backups are stored. Prefer another disk, another machine, or a bucket:
#   vault: { s3: { bucket: my-backups, prefix: ledgerhold, region: eu-central-1, account: '111111111111' } }
vault: { folder: ./vault }

# Whoever has the secret has the node's funds, so it is encrypted to these age recipients.
# `ledgerhold init` makes identity.txt and writes its recipient here.
# Keep identity.txt offline, not on this machine. A second recipient is a second way to decrypt.
encryption:
  recipients:
    - age1-put-your-recipient-here

# Signs every backup. `ledgerhold init` makes this key, and public-key.pem for whoever verifies.
signing: { keyFile: ./signing-key.pem }

# For schedules and for the days and weeks of retention.
timeZone: UTC

nodes:
  - name: shop
    protocol: lightning
    # The folder of the node's network: hsm_secret and lightning-rpc are in it, such as /home/bitcoin/.lightning/bitcoin.
    folder: /put-your-lightning-folder-here
    # A channel that is opened after a run is in no backup until the next one.
    every: 24 hours

# Kept: the newest 7 backups, one a week for 26 weeks. Without this, everything is kept.
retention: { keepLast: 7, weekly: 26 }

# `ledgerhold serve` decrypts and checks a new backup this often. It needs no decryption key for that.
restoreTests: { every: 7 days }

# Where `ledgerhold serve` sends alarms (docs/notifications.md). Try it with `ledgerhold notify test`.
# notify:
#   slack: { url: { env: SLACK_WEBHOOK_URL } }
#   pagerDuty: { routingKey: { env: PAGERDUTY_ROUTING_KEY } }
#   deadMansSwitch: { url: https://put-your-ping-address-here }
