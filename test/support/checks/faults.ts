import { appendFile, cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import type { AlarmName } from '#core/alarms/alarms.ts';
import type { GaugeName } from '#core/alarms/gauges.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import { Captured } from '#core/sets/receipts.ts';
import { applyNodeRetention } from '#features/prune/retention.ts';
import { tryRecordResults } from '#features/shared/evidence/evidence.ts';
import { openDryRunState } from '#features/shared/schedules/dry-runs.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { toRetentionFailure } from '#vault/retention/results.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { FAKE_VPC, serveFakeVpc } from '../../fakes/aws/vpc.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { serveAwsJson } from '../aws-json.ts';
import { buildQbftSeal, buildToyChain, type ToyChain } from '../chain/toy-chain.ts';
import { buildBranch, extendChain } from '../chain/toy-network.ts';
import { importFromLedgers } from '../from-ledgers.ts';
import { readRequestBody, serve, serveTcp } from '../loopback.ts';
import { writeFakeBackrest } from '../postgres/fake-backrest.ts';
import { recordOverdueRead } from '../read-back/overdue.ts';
import type { DemoNetwork } from '../sets/demo-network.ts';
import { buildToyRun, createToySteps, generateKeys, runToyBackup } from '../sets/toy-sets.ts';
import { createCantonDatabases } from './canton.ts';
import { AWS_ACCOUNT, addKeys, HOUR_MS, RDS_NODE, type Site } from './site.ts';

/** One fault, and how its check reports it. */
export interface Fault {
  /** Builds a sound backup, and then breaks one thing. `validator` has a PostgreSQL server. */
  readonly cause: (site: Site, validator: DemoNetwork) => Promise<unknown>;
  readonly message: RegExp;
  /** Absent for a warning, and for a probe. */
  readonly alarm?: AlarmName;
  /** The other checks that raise an alarm for the same fault. */
  readonly follows?: readonly string[];
  /** The watchdog's gauge, and the value that it exceeds. */
  readonly gauge?: readonly [GaugeName, number];
  /** The watchdog has no gauge for it: it is a warning, or CloudWatch has the alarm from AWS's own metrics. */
  readonly isOnlyLogged?: boolean;
  /** Why `serve` does not start. */
  readonly refusal?: RegExp;
  /** The fault is that `serve` does not run. */
  readonly isAboutServe?: boolean;
  /** The node has no backup yet, so it needs attention without an alarm. */
  readonly isFirstDay?: boolean;
  /** The fault keeps a check from reading, so `status --check` has no answer. */
  readonly isUnread?: boolean;
  /** `serve` takes the backup that fixes it, and raises no alarm. */
  readonly isMendedByServe?: boolean;
  /** The fault is that another node runs, so it is over if that node refuses the connection. `cause` resolves to its port. */
  readonly endsWithRefusal?: boolean;
  readonly doctorOptions?: readonly string[];
}

const ON_AWS = /all nodes of the config are backed up on AWS/;
const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf';
const USERS = { network: NetworkName.parse('acme'), node: NodeName.parse('users') };
const DIGEST = sha256(Buffer.alloc(0));

/** The path of the vault's last file that matches. */
export async function findVaultFile(site: Site, pattern: RegExp): Promise<string> {
  const names = (await readdir(site.resolve('vault'), { recursive: true })).filter((name) => pattern.test(name));
  return site.resolve('vault', names.sort().at(-1) ?? `nothing matches ${pattern}`);
}

/** Changes one byte of the newest backup of `users`, and keeps its size. Resolves to a function that undoes this. */
export async function changeNewestFile(site: Site): Promise<() => Promise<void>> {
  const { key = '' } = (await findNewestManifest(site.vault, 'users'))?.components[0]?.artifacts[0] ?? {};
  const path = site.resolve('vault', key);
  const bytes = await readFile(path);
  const replace = (content: Uint8Array) => rm(path).then(() => writeFile(path, content));
  await replace(bytes.map((byte, at) => (at === bytes.length - 1 ? byte ^ 1 : byte)));
  return () => replace(bytes);
}

const afterUsers =
  (cause: (site: Site, users: Awaited<ReturnType<Site['backUpUsers']>>) => unknown) => async (site: Site) =>
    cause(site, await site.backUpUsers());

const buildSealedBlocks = (count: number, branch: number) =>
  buildBranch(count, branch).map((block) => ({ ...block, seal: buildQbftSeal() }));

async function startChainNode(site: Site, monitor: ToyChain, validator = monitor): Promise<string> {
  const start = async ({ blocks }: ToyChain) => site.keep(await startFakeEthereumNode({ blocks })).url;
  const nodes = `monitor: { rpc: '${await start(monitor)}' }, validators: [{ name: bank-a, rpc: '${await start(validator)}' }]`;
  return `{ name: consortium, protocol: ethereum, client: geth, enabled: true, blocksPerFile: 4, ${nodes} }`;
}

/** Backs up blocks 0 to 11. `grow` backs up a longer chain, whose new blocks follow the first `kept` ones. */
export async function backUpChain(site: Site) {
  const chain = await buildToyChain([{}, ...buildSealedBlocks(11, 1)]);
  const node = await startChainNode(site, chain);
  await site.backUpNodes(node);
  const grow = async (kept: number) =>
    site.backUpNodes(await startChainNode(site, await extendChain(chain, kept, buildSealedBlocks(13, 2))));
  return { chain, node, grow };
}

/** `url`: where its identities are asked for. */
function toSpliceNode(
  site: Site,
  { oauth, client, endpoint, appUrl, participantUrl }: DemoNetwork,
  url = endpoint.url,
) {
  Object.assign(site.env, { CLIENT_SECRET: client.clientSecret, APP_URL: appUrl, PARTICIPANT_URL: participantUrl });
  const auth = `{ tokenUrl: '${oauth.tokenUrl}', clientId: ${client.clientId}, clientSecret: { env: CLIENT_SECRET }, audience: '${client.audience}' }`;
  const components = `{ validator-app: { postgres: { url: { env: APP_URL } } }, participant: { postgres: { url: { env: PARTICIPANT_URL } } } }`;
  return `{ name: validator, protocol: splice, identities: { url: '${url}', auth: ${auth} }, components: ${components} }`;
}

const startRefusingServer = async (site: Site): Promise<string> =>
  site.keep(await serve((_, response) => response.writeHead(404).end())).origin;

async function backUpParticipant(site: Site, { server }: DemoNetwork) {
  const databases = await createCantonDatabases(site, server);
  await site.backUpNodes(databases.bank.toNode());
  return databases;
}

async function moveToBucket(site: Site) {
  const s3 = await startFaultyS3();
  site.keep({ [Symbol.asyncDispose]: () => s3.stop() });
  await site.configure({ vault: `{ s3: { bucket: backups, region: eu-central-1, endpoint: '${s3.endpoint}' } }` });
  await site.backUpUsers();
  return s3;
}

/** Backs up a participant with an app, and records a finished recovery that has these notes. */
const recordRecoveryWithApp =
  (notes: Record<string, string>): Fault['cause'] =>
  async (site, { server }) => {
    const { bank, query } = await createCantonDatabases(site, server);
    const pqs = `${bank.database}_pqs`;
    await query('postgres', `CREATE DATABASE ${pqs}`);
    await query(pqs, 'CREATE TABLE __watermark AS SELECT 7 AS "offset"');
    site.env['PQS_URL'] = server.url(pqs);
    const postgres = 'postgres: { url: { env: PARTICIPANT_URL } }';
    await site.setNodes(
      `{ name: bank, protocol: canton, components: { pqs: { role: app, postgres: { url: { env: PQS_URL } } }, participant: { ${postgres} } } }`,
    );
    await site.run('backup');
    const at = toInstant(site.now());
    const node = NodeName.parse('bank');
    const run = {
      turn: 1,
      state: 'finished' as const,
      holder: '',
      nodes: [node],
      startedAt: at,
      file: '',
      options: {},
      steps: [],
      notes,
    };
    const entry = { act: 'run' as const, plan: DIGEST, at, user: 'root', by: 'root', run };
    await appendRestoreEntry(site.vault, site.keys.signer, { ...USERS, node, ...entry });
  };

const LEDGERS = await importFromLedgers<{ readonly FAULTS: Record<string, Fault> }>('check-faults.ts');

/** By the id of the check. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  ...Object.fromEntries(LEDGERS.flatMap((ledger) => Object.entries(ledger.FAULTS))),
  config: {
    cause: async (site, validator) => {
      await backUpParticipant(site, validator);
      delete site.env['PARTICIPANT_URL'];
    },
    message: /PARTICIPANT_URL/,
    refusal: /PARTICIPANT_URL/,
  },
  'vault-network': {
    cause: afterUsers((site) => site.configure({ network: 'other' })),
    message: /belongs to network acme/,
    alarm: 'CHECK_FAILED',
    follows: ['newest-backup', 'restorable'],
  },
  vault: {
    cause: async (site) => {
      (await moveToBucket(site)).memory.allows = ({ operation }) => operation !== 'PutObject';
    },
    message: /AccessDenied/,
  },
  bucket: {
    cause: async (site) => {
      (await moveToBucket(site)).memory.bucket.versions = 'Suspended';
    },
    message: /keeps no versions/,
  },
  'aws-config': {
    cause: async (site, { participantUrl }) => {
      await site.backUpRds();
      site.env['DB_URL'] = participantUrl;
      await site.setNodes(RDS_NODE.replace('ledger }', 'ledger }, app: { postgres: { url: { env: DB_URL } } }'));
    },
    message: /every run of that node fails on AWS/,
    alarm: 'CHECK_FAILED',
    follows: ['restorable'],
    refusal: /AWS|RDS/,
  },
  deployment: {
    cause: afterUsers((site, { node }) =>
      site.setNodes(node.replace(/ }$/, ', deployment: { compose: { dir: ./gone } } }')),
    ),
    message: /gone does not exist/,
  },
  'dry-run': {
    cause: afterUsers(async (site) => {
      const at = toInstant(site.now());
      const failure = { check: 'room', name: 'NoRoomToRestore', message: 'the disk is full', remedy: 'Free space.' };
      await openDryRunState(await site.load(), 'users').write({ startedAt: at, last: { at, failure, unchecked: [] } });
    }),
    message: /weekly dry run failed on \S+ the disk is full/,
    alarm: 'DRY_RUN_FAILED',
  },
  'start-block': {
    cause: afterUsers(async (site, { node }) => {
      const answer = (body: string) => ({
        answer: JSON.parse(body || '{}').verb === 'listBlocks' ? ['participant'] : [],
      });
      const lambda = await serve(async (request, response) => {
        response.end(JSON.stringify(answer(await readRequestBody(request))));
      });
      process.env['AWS_ENDPOINT_URL_LAMBDA'] = site.keep(lambda).origin;
      await site.setNodes(
        addKeys(node, 'deployment: { eks: { cluster: a, namespace: b, deployments: [participant] } }'),
      );
    }),
    message: /left the start of users blocked/,
  },
  state: {
    cause: afterUsers((site) => {
      site.env['STATE_DIRECTORY'] = site.resolve('public-key.pem/state');
    }),
    message: /public-key.pem/,
    isUnread: true,
  },
  'second-vault': {
    cause: afterUsers(async (site, { node }) => {
      await site.forget(async () => {
        await site.backUpNodes(node);
        await cp(site.resolve('vault'), site.resolve('second'), { recursive: true });
      });
      await site.configure({ secondVault: '{ folder: ./second }' });
    }),
    message: /second/,
    alarm: 'VAULT_BEHIND',
    follows: ['lost-backups'],
  },
  'lost-backups': {
    cause: afterUsers((site, { node }) => site.forget(() => site.backUpNodes(node))),
    message: /it has lost users\/2/,
    alarm: 'VAULT_BEHIND',
  },
  locks: {
    cause: async (site) => {
      const { endpoint, memory } = await moveToBucket(site);
      const s3 = `bucket: backups, region: eu-central-1, endpoint: '${endpoint}', objectLock: { renew: true }`;
      await site.configure({ vault: `{ s3: { ${s3} } }` });
      memory.allows = ({ query }) => !query.has('versions');
      await site.cli('serve', '--once');
    },
    message: /locks were not renewed/,
    alarm: 'LOCKS_NOT_RENEWED',
  },
  'lock-period': {
    cause: async (site) => {
      const { endpoint } = await moveToBucket(site);
      const s3 = `bucket: backups, region: eu-central-1, endpoint: '${endpoint}', objectLock: { renew: false }`;
      await site.configure({ vault: `{ s3: { ${s3} } }`, retention: '{ monthly: 13 }' });
    },
    message: /kept far longer/,
  },
  'second-store': {
    cause: afterUsers(async (site) => {
      await mkdir(site.resolve('second'));
      await writeFile(site.resolve('second/photo.jpg'), '');
      await site.configure({ secondVault: '{ folder: ./second }' });
    }),
    message: /photo\.jpg/,
  },
  'member-copies': {
    cause: async (site) => {
      const { grow } = await backUpChain(site);
      await mkdir(site.resolve('bank-b'));
      await site.run('members', 'add', 'bank-b', '--folder', 'bank-b', '--deliver');
      await site.run('deliver');
      await site.forget(async () => {
        await grow(12);
        await site.run('deliver');
      });
    },
    message: /bank-b/,
    alarm: 'VAULT_BEHIND',
    follows: ['lost-backups'],
  },
  'recovery-time': {
    cause: async (site) => {
      await backUpChain(site);
      const at = toInstant(site.now());
      const steps = [
        { name: 'import blocks 0 to 11', milliseconds: 5 * HOUR_MS, outcome: 'passed' as const, text: '' },
      ];
      const result = { startedAt: at, endedAt: at, outcome: 'passed' as const, steps, rtoMilliseconds: 5 * HOUR_MS };
      const about = { ...USERS, node: NodeName.parse('consortium'), set: 'consortium/1', manifest: DIGEST };
      return recordDrill(site.vault, site.keys.signer, { format: 'ledgerhold/drill/1', ...about, ...result });
    },
    message: /recovery time is about 4 h/,
  },
  documents: {
    cause: async (site) => {
      await backUpChain(site);
      await mkdir(site.resolve('vault/drills/consortium'), { recursive: true });
      await writeFile(site.resolve('vault/drills/consortium/00000001.json'), 'torn');
    },
    message: /drills\/consortium/,
    alarm: 'SET_DAMAGED',
  },
  signing: {
    cause: afterUsers((site) =>
      runToyBackup({ vault: site.vault, keys: generateKeys() }, 'stranger', { network: NetworkName.parse('acme') }),
    ),
    message: /was also signed by/,
    alarm: 'CHECK_FAILED',
  },
  'public-key': {
    cause: afterUsers((site) => writeFile(site.resolve('copy.pem'), generateKeys().publicKey)),
    doctorOptions: ['--public-key', 'copy.pem'],
    message: /is the wrong one/,
  },
  encryption: { cause: (site) => site.backUpUsers(), message: /private keys in plain text/ },
  databases: {
    cause: async (site, validator) => {
      const { bank, query } = await backUpParticipant(site, validator);
      await query('postgres', `DROP DATABASE ${bank.database}`);
    },
    message: /does not exist/,
    isUnread: true,
  },
  positions: {
    cause: async (site, { server }) => {
      const { bank, sync } = await createCantonDatabases(site, server);
      await site.setNodes(bank.toNode(), sync.toNode());
      for (const node of ['bank', 'sync']) await site.run('backup', '--node', node);
      await bank.moveTo(50);
    },
    message: /bank\/participant.*ahead/,
    alarm: 'CHECK_FAILED',
  },
  changes: {
    cause: async (site, { server }) => {
      const { bank } = await createCantonDatabases(site, server);
      await site.setNodes(bank.toNode());
      await bank.query('CREATE TABLE par_daml_packages (package_id text)');
      await site.run('backup');
      await bank.query(`INSERT INTO par_daml_packages VALUES ('${DIGEST}')`);
    },
    message: /bank\/1, lacks: packages e3b0c44298fc/,
    alarm: 'CHECK_FAILED',
    isMendedByServe: true,
  },
  pruning: {
    cause: recordRecoveryWithApp({
      'pruning decision bank/participant': JSON.stringify({ schedule: null, ledgerEnd: '9', prunedUpTo: '0' }),
    }),
    message: /suspended the pruning of bank\/participant/,
  },
  apps: {
    cause: recordRecoveryWithApp({ 'app offset bank/pqs': '7' }),
    message: /bank\/pqs has not read the ledger since the recovery: it is at offset 7/,
  },
  rds: {
    cause: async (site) => {
      await site.backUpRds();
      site.rds.state.instances.delete('ledger');
    },
    message: /RDS has no instance ledger/,
    follows: ['restore-needs'],
    alarm: 'CHECK_FAILED',
    refusal: ON_AWS,
  },
  'rds-ties': {
    cause: async (site) => {
      await site.backUpRds();
      site.rds.onCall(({ action }) => (action === 'DescribeDBProxies' ? { code: 'AccessDenied' } : undefined));
    },
    message: /whether ledger has an RDS Proxy/,
    refusal: ON_AWS,
  },
  replication: {
    cause: async (site, validator) => {
      const { bank } = await backUpParticipant(site, validator);
      await site.setNodes(bank.toNode({ component: ', replication: { mode: synchronous }' }));
    },
    message: /the config says/,
    alarm: 'REPLICATION_UNSAFE',
  },
  archives: {
    cause: async (site, validator) => {
      const { bank } = await backUpParticipant(site, validator);
      await writeFakeBackrest(site.resolve('bin'), { backups: [{ segment: '1:1', stop: 0 }], segments: { '1:1': [] } });
      await appendFile(site.resolve('bin/pgbackrest'), 'case "$*" in *version) echo pgBackRest 2.59 ;; esac\n');
      site.env['PATH'] = `${site.resolve('bin')}:${site.env['PATH']}`;
      await site.setNodes(bank.toNode({ postgres: ', pgbackrest: { stanza: main, data: /data }' }));
    },
    message: /archive_mode is off/,
    alarm: 'CHECK_FAILED',
  },
  'restore-needs': {
    cause: async (site) => {
      await site.backUpRds();
      site.rds.state.instances.delete('ledger');
    },
    message: /needs groups that do not exist/,
    alarm: 'CHECK_FAILED',
    follows: ['rds'],
    gauge: ['FailedChecks', 0],
    refusal: ON_AWS,
  },
  'no-probe': {
    cause: (site) => site.backUpRds(),
    message: /do not detect an emptied database/,
    refusal: ON_AWS,
  },
  'unchecked-backup': {
    cause: (site) => site.backUpRds({ notes: { 'probe.failure': 'it is down' } }),
    message: /the probe did not check participant: it is down/,
    isOnlyLogged: true,
    refusal: ON_AWS,
  },
  schema: {
    cause: (site) => site.backUpRds({ notes: { 'schema.version': '12.0' } }),
    message: /its schema 12.0 is newer than this release knows/,
    isOnlyLogged: true,
    refusal: ON_AWS,
  },
  restart: {
    cause: async (site) => {
      const apart =
        '{ name: net, protocol: canton, components: { cantonbft: { rds: orderer }, sequencer: { rds: ledger } } }';
      await site.backUpRds();
      site.rds.addInstance('orderer');
      await site.editConfig(RDS_NODE, apart);
      site.deploy();
      await site.setNodes(apart);
      await site.backUp('net');
    },
    message: /the orderer of net\/sequencer lacks the blocks of/,
    isOnlyLogged: true,
    refusal: ON_AWS,
  },
  'snapshot-quota': {
    cause: async (site) => {
      await site.backUpRds();
      site.rds.state.quota = 1;
    },
    message: /100 % of the account’s quota/,
    alarm: 'SNAPSHOT_QUOTA',
    gauge: ['SnapshotQuotaUsed', 99],
    refusal: ON_AWS,
  },
  'machine-reports': {
    cause: afterUsers(async (site, { node }) => {
      const Arn = '<Arn>arn:aws:sts::111111111111:assumed-role/on-call/ada</Arn>';
      const caller = `<GetCallerIdentityResponse><GetCallerIdentityResult>${Arn}</GetCallerIdentityResult></GetCallerIdentityResponse>`;
      process.env['AWS_ENDPOINT_URL_STS'] = site.keep(await serve((_, response) => void response.end(caller))).origin;
      const DescribeAlarms = () => ({ MetricAlarms: [{ StateValue: 'ALARM' }] });
      process.env['AWS_ENDPOINT_URL_CLOUDWATCH'] = site.keep(await serveAwsJson({ DescribeAlarms })).origin;
      await site.configure({ aws: `{ ${AWS_ACCOUNT} }`, nodes: `[${addKeys(node, 'machine: { role: shop }')}]` });
    }),
    message: /the machine of users has not reported/,
    alarm: 'MACHINE_SILENT',
    isAboutServe: true,
  },
  'lambda-concurrency': {
    cause: async (site) => {
      await site.backUpRds();
      const settings = JSON.stringify({ AccountLimit: { UnreservedConcurrentExecutions: 10 } });
      const lambda = site.keep(await serve((_, response) => void response.end(settings)));
      process.env['AWS_ENDPOINT_URL_LAMBDA'] = lambda.origin;
    },
    message: /can run 10 Lambda invocations at once/,
    refusal: ON_AWS,
  },
  vpc: {
    cause: async (site) => {
      await site.backUpRds();
      await site.configure({ aws: `{ ${AWS_ACCOUNT}, vpc: ${JSON.stringify(FAKE_VPC)} }` });
      const { origin } = site.keep(await serveFakeVpc('111111111111', {}));
      Object.assign(process.env, { AWS_ENDPOINT_URL_EC2: origin, AWS_ENDPOINT_URL_STS: origin });
    },
    message: /subnet-0000000b cannot reach/,
    refusal: ON_AWS,
  },
  drills: {
    cause: async (site, validator) => {
      await backUpParticipant(site, validator);
      await site.configure({ aws: `{ ${AWS_ACCOUNT}, drills: { every: 30 days } }` });
    },
    message: /AWS does not test restores of bank/,
  },
  'sv-identities': {
    cause: async (site, validator) => {
      await createCantonDatabases(site, validator.server);
      const others = ['mediator', 'sequencer'].map(
        (role) => `${role}: { postgres: { url: { env: ${role.toUpperCase()}_URL } } }`,
      );
      site.env['MEDIATOR_URL'] = validator.server.url('postgres');
      const node = toSpliceNode(site, validator, await startRefusingServer(site));
      await site.setNodes(node.replace('splice', 'splice-sv').replace('validator-app', `${others.join(', ')}, app`));
    },
    message: /404/,
    isFirstDay: true,
  },
  identities: {
    cause: async (site, validator) => {
      await site.backUpNodes(toSpliceNode(site, validator));
      site.env['CLIENT_SECRET'] = site.password;
    },
    message: /401|invalid_client/,
  },
  'app-readiness': {
    cause: async (site, validator) => {
      await site.backUpNodes(toSpliceNode(site, validator));
      validator.endpoint.setReady(false);
      site.keep({ [Symbol.asyncDispose]: async () => validator.endpoint.setReady(true) });
    },
    message: /is not ready: .*readyz answered 503/,
  },
  scan: {
    cause: async (site, validator) =>
      site.backUpNodes(addKeys(toSpliceNode(site, validator), `scan: '${await startRefusingServer(site)}'`)),
    message: /404/,
  },
  'canton-users': {
    cause: afterUsers((_, { api }) => api.state.providers.set('partner', { identityProviderId: 'partner' })),
    message: /partner are not backed up/,
  },
  chains: {
    cause: async (site) => {
      const { chain } = await backUpChain(site);
      await site.setNodes(await startChainNode(site, chain, await buildToyChain(buildBranch(12, 3))));
    },
    message: /is on another chain/,
    alarm: 'CHECK_FAILED',
  },
  validators: {
    cause: async (site) => {
      const { chain } = await backUpChain(site);
      const fork = (salt: number) => extendChain(chain, 12, buildSealedBlocks(2, salt));
      await site.setNodes(await startChainNode(site, await fork(2), await fork(3)));
    },
    message: /two final branches/,
    alarm: 'BLOCKS_REPLACED',
  },
  notify: {
    cause: afterUsers((site) => site.configure({ notify: '{ command: [./no-such-program] }' })),
    message: /there is no program/,
  },
  disk: {
    cause: afterUsers(async (site) => {
      // A newer backup whose receipt says that it took a petabyte.
      const components = [{ component: 'users', role: 'users' }];
      const run = buildToyRun('huge', { ...USERS, protocol: 'canton-users', components } as never);
      const steps = createToySteps({ ...site, protocol: getProtocol('canton-users') }, run);
      const { finish } = steps.ports.captures;
      const notes = { bytesAdded: String(1e15) };
      Object.assign(steps.ports.captures, {
        finish: async (handle: string) => Captured.parse({ ...(await finish(handle)), notes }),
      });
      await steps.claim();
      await steps.capture();
      await steps.seal();
    }),
    message: /free for the vault; the newest backups need/,
    alarm: 'DISK_TOO_FULL',
  },
  machine: { cause: (site) => site.backUpUsers(), message: /is on the node’s own host/ },
  restorable: {
    cause: afterUsers((site) => site.shiftClock(7 * HOUR_MS)),
    message: /would lose 7 h/,
    alarm: 'RPO_EXCEEDED',
    gauge: ['RpoAge', 6 * 3600],
  },
  'newest-backup': {
    cause: afterUsers(async (site, { node }) => {
      await site.backUpNodes(node);
      const { key = '' } = (await findNewestManifest(site.vault, 'users'))?.components[0]?.artifacts[0] ?? {};
      await rm(site.resolve('vault', key));
    }),
    message: /users\/2: .*missing/,
    alarm: 'SET_DAMAGED',
    gauge: ['Damages', 0],
  },
  clock: {
    cause: afterUsers(async (site, { node }) => {
      site.shiftClock(24 * HOUR_MS);
      await site.backUpNodes(node);
      site.shiftClock(-24 * HOUR_MS);
    }),
    message: /ahead of this clock/,
    alarm: 'CLOCK_WRONG',
    gauge: ['FailedChecks', 0],
  },
  commitments: {
    cause: async (site, { server }) => {
      const { bank } = await createCantonDatabases(site, server);
      await site.setNodes(bank.toNode());
      await bank.query(`INSERT INTO par_outstanding_acs_commitments VALUES (1, 0, 1000000, 'quarry::1220', 3)`);
      await site.run('backup');
    },
    message: /differ from those of quarry::1220 since 1970/,
    alarm: 'COUNTERPARTY_DISAGREES',
    gauge: ['Disagreements', 0],
  },
  standstill: {
    cause: async (site, validator) => {
      const { bank } = await backUpParticipant(site, validator);
      await bank.moveTo(Math.round((site.now().getTime() - 72 * HOUR_MS) / 1000));
      await site.setNodes(addKeys(bank.toNode(), 'every: 1 week'));
      await site.cli('backup', '--slot', 'later');
    },
    message: /bank\/participant stands still/,
    isOnlyLogged: true,
  },
  rollback: {
    cause: async (site, validator) => {
      const { bank } = await backUpParticipant(site, validator);
      await bank.moveTo(5);
      await site.cli('backup', '--slot', 'later');
    },
    message: /bank\/1/,
    alarm: 'NODE_WENT_BACK',
    gauge: ['Rollbacks', 0],
  },
  'last-run': {
    cause: afterUsers(async (site, { faults }) => {
      site.shiftClock(4 * HOUR_MS);
      faults.status = 403;
      await site.cli('serve', '--once');
    }),
    message: /the backup for .* failed/,
    alarm: 'RUN_FAILED',
    gauge: ['FailedRuns', 0],
  },
  schedule: {
    cause: async (site) => {
      await site.backUpRds();
      site.shiftClock(HOUR_MS);
    },
    message: /has not started/,
    alarm: 'SCHEDULE_SILENT',
    gauge: ['ScheduleSilence', 900],
    refusal: ON_AWS,
  },
  'backup-identities': {
    cause: async (site, validator) => {
      await site.setNodes(toSpliceNode(site, validator, await startRefusingServer(site)));
      await site.cli('backup');
    },
    message: /without the node’s identities/,
    alarm: 'IDENTITIES_MISSING',
    gauge: ['IdentitiesMissing', 0],
  },
  secrets: {
    cause: async (site) => {
      await site.backUpRds();
      const { origin } = site.keep(await serveTcp((socket) => socket.destroy()));
      const rpc = `rpc: '${origin.replace('tcp', 'https')}', auth: { password: { secretsManager: '${SECRET}' } }`;
      await site.setNodes(RDS_NODE, `{ name: master, protocol: multichain, blockchain: chain-1, ${rpc} }`);
    },
    message: /the secret .*login-AbCdEf/,
    alarm: 'IDENTITY_UNREADABLE',
    // No Lambda reaches a node on loopback.
    follows: ['aws-config'],
    gauge: ['IdentityFaults', 0],
    refusal: ON_AWS,
  },
  'restore-test': {
    cause: afterUsers((site) => {
      const at = toInstant(site.now());
      const steps = [{ name: 'open users', milliseconds: 1, outcome: 'failed' as const, text: 'not JSON' }];
      const result = { startedAt: at, endedAt: at, outcome: 'failed' as const, steps, rtoMilliseconds: 0 };
      const about = { format: 'ledgerhold/drill/1' as const, ...USERS, set: 'users/1', manifest: DIGEST };
      return recordDrill(site.vault, site.keys.signer, { ...about, ...result });
    }),
    message: /did not pass: open users/,
    alarm: 'DRILL_FAILED',
    follows: ['restorable'],
    gauge: ['DrillFailed', 0],
  },
  damage: {
    cause: afterUsers(async (site, { node }) => {
      await site.backUpNodes(node);
      await changeNewestFile(site);
      await site.cli('verify');
    }),
    message: /users\/2 is damaged/,
    alarm: 'SET_DAMAGED',
    gauge: ['Damages', 0],
  },
  key: {
    cause: afterUsers(async (site, { node }) => {
      for (const { recipient } of [await generateAgeIdentity(), await generateAgeIdentity()]) {
        await site.configure({ encryption: `{ recipients: [${recipient}] }` });
        await site.backUpNodes(node);
      }
    }),
    message: /recipients changed with users\/3/,
    alarm: 'KEY_UNCONFIRMED',
    gauge: ['KeysUnconfirmed', 0],
  },
  confirmations: { cause: afterUsers(() => {}), message: /restore never tested/, isOnlyLogged: true },
  tasks: {
    cause: afterUsers(async (site) =>
      tryRecordResults(await site.load(), 'prune', new Map([['users', [toRetentionFailure(new Error('no right'))]]])),
    ),
    message: /retention failed: no right/,
    alarm: 'RETENTION_FAILED',
    isOnlyLogged: true,
  },
  history: {
    cause: async (site, { server }) => {
      const { bank } = await createCantonDatabases(site, server);
      await bank.query('ALTER TABLE lapi_parameters ADD participant_pruned_up_to_inclusive bigint DEFAULT 5');
      await site.configure({ retention: '{ keepLast: 2 }' });
      await site.backUpNodes(bank.toNode());
    },
    message: /bank prunes its history/,
  },
  objectives: {
    cause: afterUsers((site) => site.configure({ objectives: '{ dataLoss: 1 hour }' })),
    message: /users is backed up every 4 h, which cannot ensure a data loss of at most 1 h/,
  },
  'schedule-fit': {
    cause: afterUsers(async (site) => {
      await site.configure({ restoreTests: '{ every: 1 day }' });
      const times = {
        startedAt: toInstant(new Date(site.now().getTime() - 30 * HOUR_MS)),
        endedAt: toInstant(site.now()),
      };
      const about = { format: 'ledgerhold/drill/1' as const, ...USERS, set: 'users/1', manifest: DIGEST };
      await recordDrill(site.vault, site.keys.signer, {
        ...about,
        ...times,
        outcome: 'passed',
        steps: [],
        rtoMilliseconds: 1,
      });
    }),
    message: /restore tests of 1 node take 1 day 6 h in all/,
  },
  'read-back': {
    cause: afterUsers((site) => recordOverdueRead(site.vault, site.keys, 'users', site.now())),
    message: /users: 1 backup has not been read back from the first vault for more than 35 days/,
    alarm: 'READ_BACK_OVERDUE',
    gauge: ['ReadBackWaits', 0],
  },
  'read-back-budget': {
    cause: afterUsers((site) => site.configure({ readBack: '{ perDay: 1 kB }' })),
    message: /users: a read-back of 1.0 kB a day cannot keep up/,
  },
  'background-rate': {
    cause: async (site, { server }) => {
      const { bank } = await createCantonDatabases(site, server);
      await bank.query('CREATE TABLE bulk AS SELECT sha512(n::text::bytea) FROM generate_series(1, 200000) n');
      await site.configure({ backgroundRateLimit: '1 kB/s' });
      await site.backUpNodes(bank.toNode());
    },
    message: /deliveries take .* at 1.0 kB\/s, so they may fall behind/,
  },
  'history-gap': {
    cause: async (site, { server }) => {
      const { bank } = await createCantonDatabases(site, server);
      await bank.query('ALTER TABLE lapi_parameters ADD participant_pruned_up_to_inclusive bigint');
      await site.configure({ retention: '{ keepLast: 2, history: forever }' });
      await site.backUpNodes(bank.toNode());
      await bank.moveTo(30);
      await bank.query('UPDATE lapi_parameters SET participant_pruned_up_to_inclusive = 20000000');
      await site.backUpNodes(bank.toNode());
      await site.run('prune');
    },
    message: /offsets 10000001 to 20000000 of participant were pruned/,
    alarm: 'HISTORY_GAP',
    gauge: ['HistoryGaps', 0],
  },
  'retention-waits': {
    cause: afterUsers(async (site, { node }) => {
      // A change notifies only if it would delete a backup.
      for (let year = 1; year <= 3; year += 1) {
        site.shiftClock(366 * 24 * HOUR_MS);
        await site.backUpNodes(node);
      }

      for (const yearly of [7, 1]) {
        await site.configure({ retention: `{ yearly: ${yearly} }` });
        const ctx = await site.load();
        await applyNodeRetention({ ...ctx, vault: await ctx.openVault() }, 'users', ctx.signal);
      }
    }),
    message: /users: retention was shortened from `yearly: 7`/,
    alarm: 'POLICY_SHORTENED',
    gauge: ['PolicyWaits', 0],
  },
  pins: {
    cause: afterUsers(async (site) => {
      await site.configure({ retention: '{ keepLast: 2 }' });
      await site.run('backup', '--slot', 'before-upgrade', '--reason', 'pre-upgrade');
    }),
    message: /users\/2 is pinned .* each year/,
  },
  'replaced-blocks': {
    cause: async (site) => (await backUpChain(site)).grow(5),
    message: /were replaced/,
    alarm: 'BLOCKS_REPLACED',
    gauge: ['Replacements', 0],
  },
  'key-secrets': {
    cause: async (site) => {
      const { node } = await backUpChain(site);
      await site.configure({ encryption: `{ recipients: [${(await generateAgeIdentity()).recipient}] }` });
      await site.backUpNodes(addKeys(node, `restore: { keySecrets: ['${SECRET}'] }`));
    },
    message: /no backup has the key in arn:/,
    alarm: 'CHECK_FAILED',
    gauge: ['FailedChecks', 0],
  },
  'old-nodes': {
    cause: afterUsers((site) => {
      const at = toInstant(site.now());
      const entry = { act: 'begun' as const, plan: DIGEST, at, planned: at, user: 'ann', by: 'ann' };
      return appendRestoreEntry(site.vault, site.keys.signer, { ...USERS, ...entry });
    }),
    message: /users is part of a restore/,
    alarm: 'CHECK_FAILED',
    gauge: ['FailedChecks', 0],
  },
  'kms-keys': {
    cause: async (site) => site.account.keys.set(await site.backUpRds(), { state: 'Disabled' }),
    message: /is in danger/,
    alarm: 'KEY_ENDANGERED',
    gauge: ['KeysEndangered', 0],
    refusal: ON_AWS,
  },
  maintenance: {
    cause: afterUsers((site) => site.run('nodes', 'maintenance', '--reason', 'new disks', '--for', '2h')),
    message: /maintenance of users until .*: new disks/,
  },
  members: {
    cause: async (site) => {
      await backUpChain(site);
      await mkdir(site.resolve('bank-b'));
      await site.run('members', 'add', 'bank-b', '--folder', 'bank-b', '--deliver');
      site.shiftClock(3 * HOUR_MS);
    },
    message: /bank-b: nothing was delivered/,
    alarm: 'BACKFILL_STALLED',
  },
};
