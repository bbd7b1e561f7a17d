import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { Coverage } from '#core/sets/drill.ts';
import { storeConfigOrWarn } from '#features/backup/store-config.ts';
import { drillSet } from '#features/restore/drill/drill-set.ts';
import { createTestKey, testRestore } from '#features/restore/drill/keyless-test.ts';
import { previewRecovery } from '#features/restore/run/preview.ts';
import { createContext } from '#features/shared/context.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { getProtocol } from '#protocols/registry.ts';
import { indexBlocks } from '../../fakes/chain/blocks.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { installToyClient } from '../../support/chain/toy-client.ts';
import { buildValidatorBlocks, KEYS } from '../../support/chain/validators.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { startLightningRpc } from '../../support/lightning/lightning-rpc.ts';
import { startReplicaFixture } from '../../support/multichain/multichain-replica.ts';
import { startDebianServer } from '../../support/postgres/debian-server.ts';
import { hasBackrest } from '../../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';
import { startPostgresDemoNetwork } from '../../support/sets/demo-network.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const age = await generateAgeIdentity();
const keys = generateKeys();
const IDENTITY = ['--identity', 'identity.txt'];

let cwd: string;
let env: NodeJS.ProcessEnv;
let stack: AsyncDisposableStack;
const at = (path: string): string => join(cwd, path);
const cli = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, env })).json();

function write(path: string, content: string | Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o600 });
}

function remove(...paths: string[]): void {
  for (const path of paths) rmSync(path, { recursive: true, force: true });
}

const removeFromVault = (pattern: string) => (): void => {
  const found = globSync(at(`vault/${pattern}`));
  expect(found).not.toEqual([]);
  remove(...found);
};

beforeEach(async () => {
  stack = new AsyncDisposableStack();
  cwd = stack.use(await createTempFolder()).path;
  env = {
    PATH: process.env['PATH'],
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    XDG_STATE_HOME: at('state'),
  };
  write(at('identity.txt'), age.identity);
  write(at('signing-key.pem'), keys.privateKey);
});
afterEach(() => stack.disposeAsync());

async function backUp(node: object, top: object = {}): Promise<void> {
  remove(at('vault'), at('state'));
  const keyed = { encryption: { recipients: [age.recipient] }, signing: { keyFile: 'signing-key.pem' } };
  const config = { network: 'acme', vault: { folder: 'vault' }, ...keyed, ...top, nodes: [{ name: 'node', ...node }] };
  write(at('ledgerhold.yaml'), JSON.stringify(config));
  expect(await cli('backup')).toMatchObject({ code: 'SEALED' });
}

interface Site {
  /** How to take each need out of the backup. */
  readonly needs: Readonly<Record<string, () => unknown>>;
  readonly loseMachine: () => unknown;
  /** The step at which a recovery with all its needs waits for a person. */
  readonly goal: string;
  readonly args?: readonly string[];
  /** Its backups are not encrypted for the passing key of a test. */
  readonly isChain?: boolean;
  /** Default: all. */
  readonly routes?: readonly (keyof typeof ROUTES)[];
}

const createKey = async (isChain = false) =>
  isChain ? createTestKey(await loadTestContext({ cwd, env })) : { decrypt: createAgeDecryption(age.identity) };

/** Each resolves to the outcome. */
const ROUTES = {
  serve: async (isChain?: boolean) =>
    (await testRestore(await loadTestContext({ cwd, env }), { node: 'node', seq: 1, key: await createKey(isChain) }))
      .outcome,
  hand: async () => (await cli('restore', 'test', '--no-record', '--set', '1', ...IDENTITY))['outcome'],
  /** As in Fargate, its config has no nodes, and it has none of their files. */
  task: async (isChain?: boolean) => {
    const ctx = await loadTestContext({ cwd, env });
    const config = { ...ctx.config, encryption: 'none' as const, nodes: [] };
    const { configFile, path, secrets } = ctx;
    const task = createContext(ctx, { configFile, configText: '', config, path, secrets });
    return (await testRestore(task, { node: 'node', seq: 1, key: await createKey(isChain) })).outcome;
  },
};

const listCovered = ({ ran, leftOut }: Coverage): string[] => [...ran, ...leftOut].sort();
const listIds = (steps: unknown): string[] => (steps as { id: string }[]).map(({ id }) => id).sort();
const readCoverages = (): Coverage[] =>
  globSync(at('vault/drills/node/*.json'))
    .sort()
    .map((file) => JSON.parse(JSON.parse(readFileSync(file, 'utf8')).steps[0].data));

/**
 * The tests run while the machine still has every file, and the recoveries when it is lost. Resolves to what the recorded
 * tests of the whole backup have covered, which must be the steps of its recovery.
 */
async function expectSameVerdicts({
  needs,
  loseMachine,
  goal,
  args = [],
  isChain,
  routes = ['serve', 'hand', 'task'],
}: Site): Promise<Coverage[]> {
  let coverages: Coverage[] = [];
  let recovery: unknown;
  const rows = Object.entries<() => unknown>({ ...needs, nothing: () => {} });
  const verdicts: Record<string, { tests: unknown[]; recovers?: boolean }> = {};
  renameSync(at('vault'), at('whole'));
  for (const [need, takeOut] of rows) {
    cpSync(at('whole'), at('vault'), { recursive: true });
    await takeOut();
    // The recovery must not learn from the test's record.
    cpSync(at('vault'), at(`without ${need}`), { recursive: true });
    const tests = [];
    for (const route of routes) tests.push(await ROUTES[route](isChain));
    verdicts[need] = { tests };
    if (need === 'nothing') coverages = readCoverages();
    expect(globSync(at('vault/restores/*'))).toEqual([]);
    remove(at('vault'));
  }
  for (const [need] of rows) {
    await loseMachine();
    remove(
      at('vault'),
      at('state'),
      ...globSync(at('{restore-*,genesis-*,ledgerhold*,signing-key.pem,public-key.pem}')),
    );
    renameSync(at(`without ${need}`), at('vault'));
    await cli('init', '--vault', 'vault', '--public-key', await keys.signer.fingerprint(), ...IDENTITY);
    const { step, steps } = await cli('restore', 'run', '--fenced', '--set', '1', ...IDENTITY, ...args);
    recovery = steps;
    Object.assign(verdicts[need] ?? {}, { recovers: (step as { id: string } | undefined)?.id === goal });
  }
  expect(verdicts).toEqual({
    ...Object.fromEntries(
      Object.keys(needs).map((need) => [need, { tests: routes.map(() => 'failed'), recovers: false }]),
    ),
    nothing: { tests: routes.map(() => 'passed'), recovers: true },
  });
  expect(coverages).not.toEqual([]);
  for (const each of coverages) expect(listCovered(each)).toEqual(listIds(recovery));
  return coverages;
}

describe('a need that a backup lacks fails the scheduled test as it fails the recovery', () => {
  test('of a validator', async () => {
    const blocks = await buildValidatorBlocks();
    const hash = (await indexBlocks(blocks)).get(8)?.hash();
    env['TOY_HEAD'] = JSON.stringify({ number: '0x8', hash, stateRoot: `0x${'00'.repeat(32)}` });
    const live = stack.use(new AsyncDisposableStack());
    const rpc = live
      .use(await startFakeEthereumNode({ blocks, head: 8, nodeId: KEYS.own.id }))
      .url.replace(/\/?$/, '/masked');
    write(at('machine/key'), KEYS.own.text);
    write(at('machine/keystore/account'), 'a wallet');
    write(at('machine/rules.json'), '{"config":{}}');
    const files = { keyFile: at('machine/key'), files: ['machine/keystore'], genesis: 'machine/rules.json' };
    const restore = { ...files, datadir: 'data', binary: (await installToyClient(cwd)).binary };
    write(at('bin/geth'), readFileSync(restore.binary));
    chmodSync(at('bin/geth'), 0o755);
    env['PATH'] = `${at('bin')}:${env['PATH']}`;
    const nodes = { monitor: { rpc }, validators: [{ name: 'bank', rpc }] };
    await backUp({ protocol: 'ethereum', client: 'geth', enabled: true, agreement: 1, ...nodes, restore });

    write(at('machine/key'), KEYS.fresh.text);
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
      coverage: { ran: ['check-plan', 'import-blocks', 'stored-files'] },
    });
    expect(readFileSync(at('machine/key'), 'utf8')).toBe(KEYS.fresh.text);
    // Another file does not open the stored key.
    expect(await cli('restore', 'test', '--no-record')).toMatchObject({ coverage: { unchecked: ['own-key'] } });
    write(at('machine/key'), KEYS.own.text);

    // No backup has stored this file, or a config that names it.
    const config = readFileSync(at('ledgerhold.yaml'), 'utf8');
    write(at('ledgerhold.yaml'), config.replace('"machine/keystore"', '$&,"machine/added"'));
    expect(await ROUTES.hand()).toBe('failed');
    write(at('ledgerhold.yaml'), config);

    // A member's copy is whole without the files that the config names.
    for (const part of ['chain', 'keys']) cpSync(at(`vault/${part}`), at(`copy/${part}`), { recursive: true });
    const copy = ['--vault', 'copy', '--public-key', await keys.signer.fingerprint()];
    expect(await cli('restore', 'test', '--no-record', ...copy)).toMatchObject({
      outcome: 'passed',
      coverage: { unchecked: ['own-key'] },
    });

    const [served, inTask] = await expectSameVerdicts({
      needs: {
        'stored config': removeFromVault('configs'),
        genesis: removeFromVault('chain/node/genesis'),
        key: removeFromVault('ledgers/ethereum/node-files/node/00000001_*'),
        keystore: removeFromVault('ledgers/ethereum/node-files/node/00000002_*'),
      },
      loseMachine: () => live.disposeAsync().then(() => remove(at('machine'), at('data'))),
      goal: 'start-node',
      args: ['--done', 'find-survivors', 'align-nodes', 'restart-validators'],
      isChain: true,
    });
    expect(served).toEqual({ ran: ['check-plan', 'import-blocks', 'stored-files'], leftOut: expect.any(Array) });
    expect(inTask).toMatchObject({ ran: ['check-plan', 'import-blocks'], unchecked: ['own-key'] });
  });

  test('of a Lightning node', async () => {
    const secret = randomBytes(32);
    const included = at('machine/included.conf');
    const live = stack.use(new AsyncDisposableStack());
    const { folder, answers } = live.use(
      await startLightningRpc({
        getinfo: { result: { id: deriveNodeId(secret), version: 'v26.06.6' } },
        getemergencyrecoverdata: { result: { filedata: '0a'.repeat(200), backed_up_channel_ids: ['a'] } },
        listconfigs: { result: { configs: { alias: { value_str: 'shop', source: `${included}:1` } } } },
      }),
    );
    stack.defer(() => remove(folder));
    write(join(folder, 'hsm_secret'), secret);
    write(included, 'alias=shop\n');

    // No stored file lies in the node's folder, and `listconfigs` names neither of the included files.
    const usual = answers['listconfigs'];
    write(at('machine/main.conf'), 'include more/list.conf\n');
    write(at('machine/more/list.conf'), 'include empty.conf\n');
    write(at('machine/more/empty.conf'), '');
    const conf = { value_str: at('machine/main.conf'), source: 'cmdline' };
    answers['listconfigs'] = { result: { configs: { conf } } };
    await backUp({ protocol: 'lightning', folder });
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({ outcome: 'passed' });

    Object.assign(answers, { listconfigs: usual });
    write(join(folder, 'config'), `include ${included}\n`);
    await backUp({ protocol: 'lightning', folder });

    // A stored file with an absolute path stays in the test's folder.
    remove(included);
    expect(await cli('restore', 'test', '--no-record', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
      coverage: { ran: ['verify', 'files'], leftOut: expect.arrayContaining(['pause-backups', 'stop-node']) },
    });
    expect(existsSync(included)).toBe(false);
    write(included, 'alias=shop\n');

    // The backups of a retired node still pass, but a node that is in use must be in the current config.
    const whole = readFileSync(at('ledgerhold.yaml'), 'utf8');
    const successor = { name: 'successor', protocol: 'lightning', folder: at('successor/regtest') };
    for (const nodes of [[...JSON.parse(whole).nodes, successor], [successor]]) {
      write(at('ledgerhold.yaml'), JSON.stringify({ ...JSON.parse(whole), nodes }));
      await storeConfigOrWarn(await loadTestContext({ cwd, env }));
    }
    expect(await cli('restore', 'test', '--no-record', '--set', 'node/1', ...IDENTITY)).toMatchObject({
      outcome: 'passed',
    });
    write(at('ledgerhold.yaml'), whole);
    expect(await ROUTES.hand()).toBe('failed');
    remove(...globSync(at('vault/configs/0000000[23]_*')));

    // A stack stores its config some time after the first backup, or never.
    renameSync(at('vault/configs'), at('configs'));
    const ctx = await loadTestContext({ cwd, env });
    const local = { ...ctx, config: { ...ctx.config, aws: {} as never } };
    const ports = { vault: await ctx.openVault(), publicKeys: [keys.publicKey], lookupProtocol: getProtocol };
    for (const hours of [2, 4]) {
      const clock = { now: () => new Date(Date.now() + hours * 3_600_000) };
      const machine = {
        ledgers: LEDGERS,
        environment: env,
        elapsed: () => 0,
        dir: at(`in-${hours}`),
        startServer: () => Promise.reject(),
      };
      const drill = await drillSet('node', 1, { ...ports, ...machine, ...(await createKey()), local, clock });
      expect(drill.outcome).toBe('passed');
      expect(JSON.parse(drill.steps[0]?.data ?? '').unchecked?.includes('stored-config') ?? false).toBe(hours === 4);
    }
    renameSync(at('configs'), at('vault/configs'));

    await expectSameVerdicts({
      needs: {
        hsm_secret: removeFromVault('sets/**/hsm-secret*.age'),
        settings: removeFromVault('sets/**/settings*.age'),
        'stored config': removeFromVault('configs'),
        'node in the stored config': async () => {
          const config = JSON.parse(readFileSync(at('ledgerhold.yaml'), 'utf8'));
          const other = { name: 'other', protocol: 'lightning', folder: at('other/regtest') };
          remove(at('vault/configs'));
          write(at('ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [other] }));
          await storeConfigOrWarn(await loadTestContext({ cwd, env }));
          write(at('ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [other, ...config.nodes] }));
        },
        'included file': () => {
          remove(included);
          return backUp({ protocol: 'lightning', folder }).then(() => write(included, 'alias=shop\n'));
        },
      },
      loseMachine: () => live.disposeAsync().then(() => remove(folder, included)),
      goal: 'replica',
    });
  });

  test('of a MultiChain node', async () => {
    const live = stack.use(new AsyncDisposableStack());
    const replica = live.use(await startReplicaFixture(randomBytes(10)));
    stack.defer(() => remove(replica.cwd));
    env['RPC_PASSWORD'] = replica.env['RPC_PASSWORD'];
    const node = {
      protocol: 'multichain',
      blockchain: 'chain-1',
      rpc: /rpc: (.*)/.exec(readFileSync(join(replica.cwd, 'ledgerhold.yaml'), 'utf8'))?.[1],
      auth: { password: { env: 'RPC_PASSWORD' } },
      state: { folder: replica.data, stop: replica.command('stop'), start: replica.command('start') },
    };
    await backUp(node);
    await expectSameVerdicts({
      needs: {
        keys: removeFromVault('sets/**/keys*.age'),
        'genesis in params.dat': () => {
          write(join(replica.data, 'params.dat'), 'chain-name = chain-1\n');
          return backUp(node);
        },
      },
      routes: ['task'],
      loseMachine: () => live.disposeAsync().then(() => remove(replica.data)),
      goal: 'start-node',
    });
  });

  describeWithPostgres('of a Splice validator', () => {
    test('with the steps that its config adds', async () => {
      const network = await startPostgresDemoNetwork();
      stack.defer(() => network.stop());
      const { clientId, audience, clientSecret } = network.client;
      Object.assign(env, { SECRET: clientSecret, APP: network.appUrl, PARTICIPANT: network.participantUrl });
      const auth = { tokenUrl: network.oauth.tokenUrl, clientId, audience, clientSecret: { env: 'SECRET' } };
      const components = {
        'validator-app': { postgres: { url: { env: 'APP' } } },
        participant: { postgres: { url: { env: 'PARTICIPANT' } } },
      };
      const node = { protocol: 'splice', identities: { url: network.endpoint.url, auth }, components };

      write(at('bin/kubectl'), `#!/bin/sh\ntouch '${at('asked')}'\nexit 1\n`);
      chmodSync(at('bin/kubectl'), 0o755);
      env['PATH'] = `${at('bin')}:${env['PATH']}`;
      const kubernetes = {
        namespace: 'validator',
        deployments: ['participant', 'validator-app'],
        postgres: ['postgres'],
      };
      await backUp({ ...node, deployment: { kubernetes } }, { restore: { people: 2 } });
      expect(await ROUTES.task()).toBe('passed');
      expect(existsSync(at('asked'))).toBe(false);
      const { steps } = await previewRecovery(await loadTestContext({ cwd, env }), 'node');
      expect(readCoverages().map(listCovered)).toEqual([listIds(steps)]);
      expect(listIds(steps)).toEqual(expect.arrayContaining(['approve', 'version-node', 'cantonnet-node', 'compare']));

      await backUp(node);
      await expectSameVerdicts({
        needs: { identities: removeFromVault('sets/**/identities*.age') },
        loseMachine: () => {},
        goal: 'stop-node',
        routes: ['serve'],
      });
    });
  });

  (hasBackrest ? describeWithPostgres : describe.skip)('of a database', () => {
    test.each(['dump', 'pgBackRest'])('from %s', async (kind) => {
      const server = stack.use(await startDebianServer());
      env = { ...env, ...server.env, XDG_STATE_HOME: at('state') };
      server.sql(SCHEMA.participant);
      const via = process.getuid?.() === 0 ? 'runuser -u postgres --' : 'env';
      const physical = { via, pgbackrest: { stanza: 'main', data: `${server.host}/data`, backup: true } };
      const postgres = { url: server.url, ...(kind === 'pgBackRest' && physical) };
      const node = { protocol: 'canton', components: { participant: { postgres } } };
      await backUp(node);
      const removeArtifact = removeFromVault('sets/**/participant*.age');
      const removeHba = () => {
        server.shell('rm host/etc/pg_hba.conf');
        return backUp(node);
      };
      await expectSameVerdicts({
        routes: ['serve'],
        needs:
          kind === 'dump'
            ? { dump: removeArtifact }
            : { 'settings and passphrase': removeArtifact, 'pg_hba.conf': removeHba },
        loseMachine: () => {
          if (kind === 'dump')
            return server.sql('SET client_min_messages = error; DROP SCHEMA IF EXISTS public CASCADE');
          server.crash();
          return server.shell('rm -r host; mkdir -p host/etc');
        },
        goal: 'start-node',
        args: ['--done', 'additions-node'],
      });
    });
  });
});
