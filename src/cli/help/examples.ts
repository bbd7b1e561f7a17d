/** What it is for, and the arguments after `ledgerhold`. */
export type Example = readonly [purpose: string, args: string];

const IDENTITY = '--identity identity.txt';
const LIGHTNINGD = '-- --lightning-dir=/srv/lightning';

/** The examples in `--help`, by command. A test checks that every command has one, and that each parses. */
export const EXAMPLES: Readonly<Record<string, readonly Example[]>> = {
  '': [
    ['Find a node, and write its config and keys', 'init postgres://canton@localhost'],
    ['Take backups on schedule', 'serve'],
    ['See whether each node can be restored', 'status'],
    ['Recover a node', `restore run ${IDENTITY}`],
  ],
  init: [
    ['For a Splice validator', 'init'],
    ['For a Besu network', 'init --protocol besu'],
    ['For a deployment on AWS', 'init --aws'],
    ['On a new machine', 'init --vault s3://my-backups --public-key public-key.pem'],
    ['For a rehearsal', 'init --vault /mnt/vault --public-key key.pem --rehearsal'],
  ],
  doctor: [
    ['Check everything', 'doctor'],
    ['Also check your copies of the keys', `doctor ${IDENTITY} --public-key public-key.pem`],
  ],
  plan: [['Show the order of one node', 'plan --node validator-1']],
  backup: [
    ['Back up the only node', 'backup'],
    ['Before an upgrade, as a backup that never expires', 'backup --node validator-1 --reason pre-upgrade'],
  ],
  import: [['Import the dumps of a validator', 'import validator-app=app.dump participant=participant.dump']],
  list: [['List the backups of one node', 'list --node validator-1']],
  sets: [['List the backups of one node', 'sets --node validator-1']],
  show: [
    ['Show the newest backup', 'show latest'],
    ['Show one by its number', 'show validator-1/12'],
  ],
  status: [
    ['See whether the backups are up to date', 'status'],
    ['Keep it on the screen', 'status --watch'],
  ],
  console: [['Serve the console on this machine', 'console']],
  verify: [
    ['Verify the newest backup of each node', 'verify'],
    ['Also decrypt it and read its contents', `verify --deep ${IDENTITY}`],
    ['Verify a whole vault, without a config', 'verify --all --vault s3://my-backups --public-key public-key.pem'],
  ],
  report: [['Write the signed report of last month', 'report --last month --out ./reports']],
  restore: [
    ['Recover a node', `restore run ${IDENTITY}`],
    ['Extract one database as a file', `restore --only participant --to participant.dump ${IDENTITY}`],
  ],
  'restore run': [
    ['Recover a node, or continue its recovery', `restore run ${IDENTITY}`],
    ['Make every check, and change nothing', `restore run --dry-run ${IDENTITY}`],
    ['Without a terminal', `restore run --fenced --json ${IDENTITY}`],
  ],
  'restore plan': [
    ['From the newest good backup', `restore plan ${IDENTITY} --out plan.json`],
    ['For a lost node that must fit the rest of the network', `restore plan --lost validator-1 ${IDENTITY}`],
  ],
  'restore apply': [
    ['Check the plan, and change nothing', `restore apply plan.json --dry-run ${IDENTITY}`],
    ['Restore, after stopping the node', `restore apply plan.json --fenced ${IDENTITY}`],
  ],
  'restore test': [['Test a restore of the newest backup', `restore test ${IDENTITY}`]],
  'restore approve': [['Approve the plan of another person', 'restore approve plan.json']],
  'restore check': [['Wait until commands can be submitted again', 'restore check restore/network.json --wait']],
  'restore resume': [['Let backups of a node go on', 'restore resume --node validator-1']],
  'restore failover': [
    ['Plan the failover of a stopped node', "restore failover --lost validator-1 --fenced --because 'host lost'"],
  ],
  'restore key': [
    ['Get a validator’s key file', `restore key bank-a --hex --to key ${IDENTITY}`],
    ['Put its key into a new secret', `restore key bank-a --to-secret besu/bank-a ${IDENTITY}`],
  ],
  'restore users': [['See which users are missing', `restore users --dry-run ${IDENTITY}`]],
  'restore await-dedup': [['Wait after a restore', 'restore await-dedup --stopped 2026-11-21T08:00']],
  'restore copy': [
    ['Read a backup in RDS beside the running node', 'restore copy --set bank/41 --security-group sg-0a1b2c3d'],
    ['Print how to extract a table from a dump', `restore copy --set 41 ${IDENTITY}`],
  ],
  'restore remove': [['Remove a database that a restore has replaced', 'restore remove OLD_DATABASE']],
  'catch-up': [
    ['See what the second vault and the members have', 'catch-up --dry-run'],
    ['Take it from one copy', 'catch-up --from /mnt/second-vault'],
  ],
  'accept-rollback': [
    ['After a blue/green switchover, or if you have put a node back yourself', 'accept-rollback --node validator-1'],
  ],
  'accept-no-pruning': [['Leave pruning off after a recovery', 'accept-no-pruning --node validator-1']],
  'start-block manifest': [['Print what you apply to the cluster once', 'start-block manifest --node validator-1']],
  'start-block release': [['Let a node start after an abandoned recovery', 'start-block release --node validator-1']],
  drill: [['Test a restore of the newest backup', `drill ${IDENTITY}`]],
  'postgres install': [['For servers of PostgreSQL 16', 'postgres install 16']],
  history: [
    ['Find the backup that has an offset', 'history --node validator-1 --offset 1234'],
    ['List the files of a chain as JSON lines', 'history --node consortium --format jsonl'],
  ],
  'import-history': [['Import an export with its list of files', 'import-history history.json --files ./export']],
  'chain verify': [
    ['Verify a folder of exports, and who signed the blocks', 'chain verify ./export --genesis genesis.json'],
  ],
  'members list': [['See what each member has received', 'members list']],
  'members invite': [
    ['Write the file with which a member joins', 'members invite bank-a --region eu-west-1 > bank-a.yaml'],
  ],
  'members add': [
    [
      'Register a bucket and start deliveries',
      'members add bank-a --bucket bank-a-chain --region eu-west-1 --account 333333333333 --deliver',
    ],
  ],
  'members check': [['Check the destination of one member', 'members check bank-a']],
  'members set': [['Deliver only one chain', 'members set bank-a --chains consortium']],
  'members suspend': [['Stop deliveries until you resume them', "members suspend bank-a --reason 'contract ended'"]],
  'members resume': [['End a suspension', 'members resume bank-a']],
  'members remove': [['Remove a member, who keeps its files', 'members remove bank-a']],
  'members receipts': [['Export the proof of deliveries', 'members receipts bank-a --out ./receipts']],
  'members policy': [['Print the bucket of a member for Terraform', 'members policy --member bank-a --for terraform']],
  'member status': [['See your state', 'member status --member bank-a --api https://API_HOST']],
  'member template': [['Print your bucket for CloudFormation', 'member template --for cloudformation']],
  'member register': [['Register your bucket', 'member register --bucket bank-a-chain --region eu-west-1']],
  'member check': [['After changing the policy of your bucket', 'member check']],
  'member resume': [['Start deliveries', 'member resume']],
  'member pause': [['Pause deliveries', 'member pause']],
  'member set': [['Receive only one chain', 'member set --chains consortium']],
  'member leave': [['Leave, and keep your files', 'member leave']],
  'member files': [['List the files of one chain', 'member files --chain consortium']],
  'member verify': [
    ['Verify your copy', 'member verify --public-key operator.pem --remember seen.json --checkpoint checkpoint.json'],
  ],
  'nodes list': [['See the schedule of each chain', 'nodes list']],
  'nodes maintenance': [['Before an upgrade', 'nodes maintenance validator-1 --reason upgrade --for 2h']],
  'nodes end-maintenance': [['After it', 'nodes end-maintenance validator-1']],
  'nodes set': [['Back up a chain twice a day', 'nodes set consortium --enable --times-a-day 2']],
  deliver: [['Send one member its missing files', 'deliver --member bank-a']],
  'lightning replica': [
    ['On the second machine, with the pin that setup printed', 'lightning replica --node shop=$PIN'],
  ],
  'lightning setup': [
    [
      'Connect a node, with the pin that its replica printed',
      `lightning setup --node shop --replica REPLICA_HOST:9740=$PIN ${LIGHTNINGD}`,
    ],
  ],
  'lightning check': [['Compare every row with the replica', `lightning check --rows ${LIGHTNINGD}`]],
  'lightning snapshot': [['Send the whole database to the replica', `lightning snapshot ${LIGHTNINGD}`]],
  'lightning status': [['See whether the replica is up to date', `lightning status ${LIGHTNINGD}`]],
  'lightning ship': [
    [
      'Copy from the replica to a bucket',
      'lightning ship --node shop --vault s3://my-backups --recipient AGE_RECIPIENT',
    ],
  ],
  'lightning restore': [
    ['Restore the database, after stopping the old node', `lightning restore --vault s3://my-backups ${LIGHTNINGD}`],
  ],
  'lightning records': [
    [
      'Export the records for sqlite3',
      `lightning records --node shop --vault s3://my-backups ${IDENTITY} --to shop.db`,
    ],
  ],
  'multichain sync-standby': [['Give the standby the keys that it lacks', 'multichain sync-standby']],
  'splice recover': [['Recover a validator from its identities', `splice recover ${IDENTITY}`]],
  'splice derive-identities': [['Derive them from a dump', 'splice derive-identities --from participant.dump']],
  'splice roll-forward': [['Move to the successor of the synchronizer', 'splice roll-forward --node validator-1']],
  'splice data-snapshot': [['Store the state of the confirmed time', 'splice data-snapshot --at 2026-11-21T08:00:00Z']],
  'splice place-snapshot': [['Write the stored state to a file', `splice place-snapshot ${IDENTITY}`]],
  'splice remove-snapshot': [['Remove a stored state', 'splice remove-snapshot --at 2026-11-21T08:00:00Z']],
  hold: [
    ['Keep a backup until it is released', 'hold validator-1/41 --reason case-2027-014'],
    ['Show what a release would let expire', 'hold --release validator-1/41 --dry-run'],
  ],
  prune: [
    ['Show what would be removed', 'prune --dry-run'],
    ['Apply retention to one node', 'prune --node validator-1'],
  ],
  serve: [
    ['Run as a service', 'serve -c /etc/ledgerhold/ledgerhold.yaml'],
    ['With metrics and JSON logs', 'serve --listen :9464 --log-format json'],
    ['From cron, do what is due', 'serve --once --quiet'],
  ],
  'notify test': [
    ['Test all receivers', 'notify test'],
    ['Test one, without paging anybody', 'notify test --only slack'],
  ],
  'keys rotate': [['Create the next signing key', 'keys rotate']],
  'canton export': [
    ['Show the parties and contracts in the newest backup', 'canton export --identity identity.txt'],
    ['Write the import files of a stopped participant', 'canton export --from database --to export'],
  ],
  'canton prepare-import': [
    ['Write the hashes that the external parties sign', 'canton prepare-import export --to import'],
    ['Verify their signatures', 'canton prepare-import export --signatures signatures.jsonl --to import-signed'],
  ],
  'canton commitments': [['Check the contracts after an import', 'canton commitments --since 2026-11-21T08:00:00Z']],
  'rotation begin': [['Back up the new key of a node', 'rotation begin --key FINGERPRINT']],
  'rotation status': [['See whether the old key may be revoked', 'rotation status']],
  demo: [['Try everything on toy nodes', 'demo']],
  completion: [
    ['For bash; then add `source ~/.ledgerhold.bash` to ~/.bashrc', 'completion bash > ~/.ledgerhold.bash'],
    ['For zsh, into a folder of your fpath', 'completion zsh > ~/.zfunc/_ledgerhold'],
    ['For fish', 'completion fish > ~/.config/fish/completions/ledgerhold.fish'],
  ],
};
