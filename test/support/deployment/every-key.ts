import { randomBytes, randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { generateAgeIdentity } from '#io/crypto/age.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const createTestVpc = (digit: string) => ({
  id: `vpc-${digit.repeat(8)}`,
  subnets: ['a', 'b'].map((zone) => `subnet-${digit.repeat(7)}${zone}`),
});
const createVpc = (digit: string) => ({ ...createTestVpc(digit), securityGroups: [`sg-${digit.repeat(8)}`] });
const toSecretArn = (name: string) => `arn:aws:secretsmanager:eu-central-1:111111111111:secret:${name}-AbCdEf`;
const createSecret = () => ({ secretsManager: toSecretArn(randomUUID()) });
const createKeyArn = (place = 'eu-central-1:111111111111') => `arn:aws:kms:${place}:key/${randomUUID()}`;
const toUrl = (name: string) => `https://${name}.example.com/a`;

const canton = { name: 'one', protocol: 'canton', components: { participant: { rds: 'one-db' } } };
const splice = {
  name: 'validator',
  protocol: 'splice',
  components: { 'validator-app': { rds: 'app-db' }, participant: { rds: 'participant-db' } },
};
const users = { name: 'users', protocol: 'canton-users', ledgerApi: toUrl('ledger') };
const multichain = {
  name: 'master',
  protocol: 'multichain',
  blockchain: 'chain-1',
  rpc: 'https://master.example.com',
  auth: { user: 'rpc-user', password: createSecret() },
};
const chain = {
  name: 'chain',
  protocol: 'ethereum',
  client: 'besu',
  enabled: true,
  monitor: { rpc: toUrl('monitor') },
  validators: [{ name: 'bank-a', rpc: toUrl('bank-a') }],
};
const createLogin = (name: string) => ({
  tokenUrl: toUrl(name),
  clientId: `${name}-client`,
  audience: `${name}-audience`,
  scope: `${name}-scope`,
});
const createKeyLogin = (name: string) => ({
  ...createLogin(name),
  method: 'private_key_jwt',
  privateKey: createSecret(),
  keyId: `${name}-key-id`,
});
const unsafe = { user: 'unsafe-user', audience: toUrl('unsafe') };
const peer = { rpc: 'https://peer.example.com', auth: { password: createSecret() } };
const commands = { stop: 'stop-it', start: 'start-it' };
/** Synthesis only bundles it, so any JSON file will do. */
const genesis = join(import.meta.dirname, '../../fixtures/besu/qbft/genesis.json');
const url = 'postgres://backup@db.example.com/participant';
const s3 = { bucket: 'second-bucket', account: '222222222222', region: 'eu-west-1' };
const credentials = { accessKeyId: createSecret(), secretAccessKey: createSecret() };
const withVault = (keys: object) =>
  withKeys({ vault: { s3: { bucket: 'own-vault', region: 'eu-central-1', ...keys } } });
const gcs = { bucket: 'google-bucket' };
const azure = { account: 'azureaccount', container: 'azure-container' };

const withKeys = (keys: object) => ({ network: 'acme', aws, nodes: [canton], ...keys });
const withNodes = (...nodes: object[]) => withKeys({ nodes });
const withPostgres = (keys: object) =>
  withNodes({ ...canton, vpc, fargate: {}, components: { participant: { postgres: { url, ...keys } } } });

const withStandby = (keys: object) => {
  const dumpFrom = { url: 'postgres://backup@dumps.example.com/participant', ...keys };
  return withNodes({ ...canton, vpc, fargate: {}, components: { participant: { postgres: { url }, dumpFrom } } });
};

/** Small configs with the keys that examples/on-aws leaves out. Values differ, so that a template shows whose they are. */
export const DEPLOYABLE: readonly object[] = [
  withStandby({ password: createSecret(), required: true }),
  withNodes(
    ...[
      {
        eks: {
          cluster: 'eks-cluster',
          namespace: 'eks-namespace',
          deployments: ['eks-participant'],
          apps: ['eks-app'],
          replicasIgnored: true,
          subnets: ['subnet-0e0e0e0e'],
          securityGroups: ['sg-0e0e0e0e'],
        },
      },
      { kubernetes: { namespace: 'validator', deployments: ['participant'] } },
      { ecs: { cluster: 'unused-cluster', services: ['unused-service'] } },
      { compose: { dir: '.' } },
      { systemd: { units: ['node'] } },
      { commands: { start: 'true', stop: 'true' } },
    ].map((deployment, n) => ({
      ...canton,
      name: `n${n}`,
      components: { participant: { rds: `db-${n}` } },
      deployment,
    })),
  ),
  // Without aspects, only the ARN of the delivery role shows the path.
  withKeys({
    aws: { ...aws, rolePath: '/company/', recoveryWorkflow: true },
    nodes: [{ ...canton, deployment: { ecs: { cluster: 'ledger-cluster', services: ['ledger-service'] } } }],
    members: [{ id: 'bank-a', account: '333333333333' }],
    rehearsal: false,
  }),
  withKeys({
    aws: { ...aws, snapshotQuota: { instances: 400, clusters: 600 }, serverSideEncryption: { kmsKey: createKeyArn() } },
    secondVault: {
      s3: { ...s3, serverSideEncryption: { kmsKey: createKeyArn('eu-west-1:222222222222') } },
      snapshotQuota: { instances: 800, clusters: 900 },
      intermediateCopies: true,
    },
    nodes: [canton, { ...canton, name: 'two', components: { participant: { rdsCluster: 'two-db' } } }],
  }),
  withKeys({
    aws: {
      ...aws,
      regionInNames: true,
      tags: { team: 'custody-team' },
      objectLock: { mode: 'compliance', records: '400 days', artifacts: '20 days', renew: true },
    },
    encryption: { recipients: [(await generateAgeIdentity()).recipient] },
    signing: { keyFile: './signing-key.pem', earlier: [randomBytes(32).toString('hex')] },
    vault: { folder: './vault', readOnly: false },
    secondVault: { folder: './second' },
    retention: { keepLast: 12, daily: 7, weekly: 2 },
    readBack: { perDay: '30 GB' },
    backgroundRateLimit: '20 MB/s',
    restoreTests: { every: '7 days' },
    restore: { people: 2 },
    console: {
      url: 'https://console.example.com',
      oidc: { issuer: toUrl('issuer'), clientId: 'console', clientSecret: createSecret() },
      viewers: ['staff'],
    },
    notify: {
      emails: ['ops@example.com'],
      pager: toUrl('pager'),
      command: ['./notify'],
      webhook: { url: toUrl('webhook') },
      slack: { url: toUrl('slack') },
      teams: { url: toUrl('teams') },
      pagerDuty: { routingKey: createSecret() },
      deadMansSwitch: { url: toUrl('switch') },
      smtp: { host: 'mail.example.com', from: 'backup@example.com' },
      repeatEvery: { webhook: '4 hours' },
    },
    nodes: [
      {
        ...canton,
        enabled: true,
        every: '4 hours',
        maxSpread: '2 hours',
        maxSetAge: '20 days',
        deployment: { compose: { dir: './compose' } },
      },
    ],
  }),
  withKeys({
    aws: {
      ...aws,
      drills: { every: '30 days', oldestEvery: '90 days', open: true },
      retained: {
        bucket: 'earlier-vault',
        accessLogs: 'earlier-logs',
        keys: { vault: createKeyArn(), backups: createKeyArn(), signing: createKeyArn(), identities: createKeyArn() },
        secrets: [toSecretArn('ledgerhold/acme/validator/identities')],
        second: { key: createKeyArn('eu-west-1:222222222222'), accessLogs: 'earlier-second-logs' },
      },
    },
    recoveryStarted: '2026-01-01',
    encryption: { kms: 'alias/own-key' },
    secondVault: { s3: { ...s3, pathStyle: true, asOf: '2026-01-01T00:00:00Z' } },
    nodes: [
      {
        ...splice,
        participant: `PAR::validator::1220${'ab'.repeat(32)}`,
        scan: toUrl('scan'),
        ignoreDatabases: ['cantonnet'],
        muteCounterparties: [`quarry::1220${'cd'.repeat(32)}`],
        pruningWindow: '10 days',
        identities: { url: toUrl('validator'), auth: createKeyLogin('validator') },
      },
    ],
  }),
  withKeys({
    aws: { ...aws, drills: { every: '30 days', fargate: { cpu: 4096, memory: 16_384, disk: 70 } } },
    secondVault: { s3, drills: { every: '20 days', fargate: { cpu: 1024, memory: 6144, disk: 60 } } },
    nodes: [
      { ...canton, components: { participant: { rds: 'one-db', masterSecret: toSecretArn('master'), inApp: true } } },
      { ...chain, restore: { genesis, image: 'hyperledger/besu:26.2.0', storeState: true } },
    ],
  }),
  withKeys({
    aws: { ...aws, vpc: createVpc('1'), drills: { every: '30 days', vpc: createTestVpc('2') } },
    secondVault: { s3, vpc: createVpc('3'), drills: { every: '30 days', vpc: createTestVpc('4') } },
  }),
  withKeys({
    secondVault: { s3: { bucket: 'other-bucket', endpoint: toUrl('s3'), credentials } },
    nodes: [
      { ...splice, identities: { keptElsewhere: 'in the safe' } },
      { ...splice, name: 'dumped', identities: { fromDump: true } },
      { ...users, auth: { ...createLogin('users'), clientSecret: createSecret() } },
      { ...users, name: 'more-users', auth: createKeyLogin('more-users') },
      {
        ...multichain,
        gate: { close: 'close-it', open: 'open-it' },
        standby: peer,
        replaces: { ...peer, rpc: 'https://old.example.com' },
        peers: [peer],
        acceptLoss: ['off-chain-items'],
        lostBlock: 'cd'.repeat(32),
        addresses: [`1${'A'.repeat(37)}`],
      },
    ],
  }),
  withNodes({
    ...canton,
    vpc,
    fargate: { cpu: 1024, memory: 4096 },
    rateLimit: '50 MB/s',
    dumpJobs: 4,
    components: {
      first: {
        role: 'sequencer',
        rds: 'first-db',
        positions: { url, databaseName: 'app', password: createSecret(), sslRootCert: './ca.pem' },
        replication: { mode: 'none' },
      },
      app: {
        role: 'app',
        reads: 'participant',
        rds: 'app-db',
        resumes: { by: 'record-time', table: 'ingested', column: 'at', synchronizerColumn: 'id', paymentTtl: '1 hour' },
      },
      participant: {
        replication: { mode: 'synchronous', standby: { url: 'postgres://backup@standby.example.com/participant' } },
        postgres: {
          url,
          superuser: createSecret(),
          volume: {
            claim: 'data-claim',
            namespace: 'ledger',
            context: 'production',
            snapshotClass: 'retained',
            hasWal: true,
          },
        },
      },
      ebs: {
        role: 'mediator',
        postgres: { url: `${url}-ebs`, volume: { ebs: 'vol-0123456789abcdef0', region: 'eu-central-1' } },
      },
    },
  }),
  withNodes(
    {
      ...canton,
      components: {
        participant: { rds: 'one-db', positions: { url: createSecret(), databaseName: 'archived-database' } },
      },
      archive: {
        every: '3 days',
        at: '03:30',
        retention: { keepLast: 4, within: '9 days', daily: 6, weekly: 8, monthly: 14, yearly: 2, history: '2 years' },
        vpc,
        fargate: { cpu: 1024, memory: 4096, verifyTls: true },
      },
    },
    {
      ...canton,
      name: 'two',
      components: {
        participant: { rds: 'two-db', positions: { url: createSecret(), databaseName: 'other-database' } },
      },
      archive: { every: '3 days', vpc: { ...vpc, stackGroup: 'archive-group' } },
    },
  ),
  withKeys({
    aws: { ...aws, secretKeys: [createKeyArn()] },
    nodes: [
      {
        ...canton,
        at: '02:30',
        vpc,
        fargate: { verifyTls: true },
        components: { participant: { postgres: { url, password: createSecret() } } },
      },
    ],
  }),
  withKeys({
    retention: { within: '2 days', monthly: 12, yearly: 6, history: '6 years' },
    secondVault: {
      s3,
      coldStorage: { after: '90 days', storageClass: 'DEEP_ARCHIVE' },
      retention: { within: '3 days', monthly: 10, yearly: 4, history: '4 years' },
    },
    nodes: [
      {
        ...canton,
        vpc,
        fargate: {},
        components: { participant: { postgres: { url } } },
        retention: { keepLast: 4, within: '5 days', daily: 6, weekly: 8, monthly: 14, yearly: 2, history: '2 years' },
      },
    ],
  }),
  withKeys({
    aws: { ...aws, reports: { every: 'month' } },
    objectives: { dataLoss: '9 hours', recoveryTime: '3 hours' },
    nodes: [
      canton,
      {
        ...canton,
        name: 'two',
        objectives: { dataLoss: '7 hours', recoveryTime: '5 hours' },
        components: { participant: { rds: 'two-db' } },
      },
    ],
  }),
  withKeys({
    aws: { ...aws, encryptionKey: createKeyArn() },
    nodes: [{ ...multichain, auth: { password: createSecret() }, machine: { role: 'miner-role' } }],
  }),
  withNodes({
    ...canton,
    probe: { subnets: vpc.subnets, securityGroups: vpc.securityGroups, automatic: true },
    components: { participant: { rds: 'one-db', positions: { url: createSecret(), findDatabase: true } } },
  }),
  withNodes(canton, {
    ...canton,
    name: 'two',
    stackGroup: 'own-stack',
    components: { participant: { rds: 'two-db' } },
  }),
  withNodes(
    { ...canton, vpc },
    {
      ...canton,
      name: 'two',
      vpc: { ...vpc, stackGroup: 'own-stack' },
      components: { participant: { rds: 'two-db' } },
    },
  ),
  withNodes({
    ...chain,
    monitor: { ...chain.monitor, auth: { user: 'monitor-user', password: createSecret() } },
    validators: [
      { name: 'bank-a', rpc: toUrl('bank-a'), auth: { user: 'bank-user', password: createSecret() } },
      { name: 'bank-b', rpc: toUrl('bank-b'), auth: { bearer: createSecret() } },
    ],
    agreement: 2,
    confirmations: 6,
    timesADay: 4,
    blocksPerFile: 5000,
    compression: 'gzip',
    restore: {
      genesis,
      binary: '/opt/besu',
      args: ['--own-flag'],
      datadir: '/own/datadir',
      stateFolder: '/own/state',
      importBudget: '20 minutes',
      keyKeptElsewhere: true,
      validator: 'bank-b',
    },
  }),
  withKeys({
    encryption: { recipients: [(await generateAgeIdentity()).recipient] },
    nodes: [{ ...chain, restore: { keyFile: '/own/key', files: ['/own/peers'], nodeId: 'ab'.repeat(64) } }],
  }),
  withKeys({
    encryption: { recipients: [(await generateAgeIdentity()).recipient] },
    nodes: [{ ...chain, restore: { keySecrets: [toSecretArn('validator-key')] } }],
  }),
  withKeys({
    nodes: [
      {
        ...chain,
        restore: {
          container: {
            image: 'besu:1',
            mounts: { '/config': '/own/config' },
            user: '1000:1000',
            service: 'node',
            network: 'chain',
          },
        },
      },
    ],
  }),
  withKeys({
    aws: { ...aws, apiLogs: true },
    nodes: [{ ...chain, monitor: { ...chain.monitor, auth: { bearer: createSecret() } } }],
    members: [
      { id: 'bank-a', account: '333333333333', enabled: true },
      {
        id: 'bank-b',
        account: '444444444444',
        bucket: 'bank-b-files',
        region: 'eu-west-1',
        endpoint: toUrl('member'),
        credentials,
      },
      { id: 'bank-c', folder: './bank-c' },
      { id: 'bank-d', gcs },
      { id: 'bank-e', azure },
    ],
  }),
  {
    ...withVault({ account: '111111111111', endpoint: toUrl('vault'), pathStyle: true, asOf: '2026-11-01T00:00:00Z' }),
    // `asOf` keeps these keys out of the deployment.
    signing: { keyFile: './signing-key.pem', earlier: [randomBytes(32).toString('hex')] },
  },
];

/** Keys that cannot work on AWS, whatever is inside them, each with a config that has it. */
export const UNSUPPORTED: Readonly<Record<string, object>> = {
  'vault.s3.credentials': withVault({ credentials }),
  'vault.s3.objectLock': withVault({ objectLock: {} }),
  'vault.s3.serverSideEncryption': withVault({ serverSideEncryption: { kmsKey: createKeyArn() } }),
  'vault.gcs': withKeys({ vault: { gcs } }),
  'vault.azure': withKeys({ vault: { azure } }),
  'secondVault.gcs': withKeys({ secondVault: { gcs } }),
  'secondVault.azure': withKeys({ secondVault: { azure } }),
  'nodes[].identities.auth.unsafe': withNodes({ ...splice, identities: { url: toUrl('validator'), auth: { unsafe } } }),
  'nodes[].auth.unsafe': withNodes({ ...users, auth: { unsafe } }),
  'secondVault.s3.objectLock': withKeys({
    secondVault: { s3: { ...s3, objectLock: { mode: 'governance', records: '400 days', artifacts: '20 days' } } },
  }),
  'nodes[].quiesce': withNodes({ ...canton, quiesce: commands }),
  'nodes[].cometbft': withNodes({
    ...splice,
    protocol: 'splice-sv',
    identities: { keptElsewhere: 'in the safe' },
    cometbft: { claim: 'comet', namespace: 'sv' },
  }),
  'nodes[].walletPassphrase': withNodes({ ...multichain, walletPassphrase: createSecret() }),
  'nodes[].walletFolder': withNodes({ ...multichain, walletFolder: '/wallet' }),
  'nodes[].state': withNodes({ ...multichain, state: { folder: '/chain', ...commands } }),
  'nodes[].folder': withNodes({ name: 'ln', protocol: 'lightning', folder: '/lightning' }),
  'nodes[].components.tessera': withNodes({
    ...chain,
    client: 'quorum',
    components: { tessera: { postgres: { url } } },
  }),
  ...Object.fromEntries(
    Object.entries({
      password: { command: 'print-token' },
      sslCert: './client.pem',
      sslKey: './client.key',
      database: { command: 'printenv DB' },
      sslRootCert: './ca.pem',
      via: 'env',
      tools: '/opt/pg',
      pgbackrest: { stanza: 'main', data: '/data', backup: true },
    }).map(([name, value]) => [`nodes[].components.*.postgres.${name}`, withPostgres({ [name]: value })]),
  ),
  ...Object.fromEntries(
    Object.entries({
      password: { command: 'print-token' },
      sslCert: './client.pem',
      sslKey: './client.key',
      sslRootCert: './ca.pem',
      via: 'env',
      tools: '/opt/pg',
    }).map(([name, value]) => [`nodes[].components.*.dumpFrom.${name}`, withStandby({ [name]: value })]),
  ),
};
