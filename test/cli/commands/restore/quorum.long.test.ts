import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, truncate, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { CheckedStep, ListedStep } from '#core/restore/steps.ts';
import { startProgram } from '#io/process/program.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { buildBranch, extendChain } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

type Environment = Readonly<Record<string, string>>;

const QBFT = { qbft: { blockperiodseconds: 1 } };
const CONTRACT = { qbft: { blockperiodseconds: 1, validatorcontractaddress: `0x${'88'.repeat(20)}` } };

let cwd: string;
let servers: AsyncDisposableStack;
let client: Awaited<ReturnType<typeof installToyClient>>;
/** The blocks of the first backup. */
let chain: ToyChain;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-restore-quorum-'));
  servers = new AsyncDisposableStack();
  client = await installToyClient(cwd);
  chain = await buildToyChain(buildBranch(10, 1));
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
});
afterEach(async () => {
  await servers.disposeAsync();
  await rm(cwd, { recursive: true });
});

function getEnvironment(more: Environment = {}): Environment {
  const number = `0x${(chain.blocks.length - 1).toString(16)}`;
  const head = { number, hash: chain.hashes.at(-1), stateRoot: `0x${'00'.repeat(32)}` };
  return { TOY_HEAD: JSON.stringify(head), TOY_COMMANDS: join(cwd, 'commands'), ...more };
}

const cli = (args: readonly string[], env?: Environment) =>
  runCli([...args, '--json'], { cwd, env: getEnvironment(env) });
const apply = (more: readonly string[] = [], env?: Environment) =>
  cli(['restore', 'apply', 'plan.json', '--to', 'data', ...more], env);
const check = (...more: string[]) => cli(['restore', 'check', 'plan.json', ...more]);
const read = (file: string) => readFile(join(cwd, file), 'utf8');

async function plan(...more: string[]): Promise<ChainRestorePlan> {
  await rm(join(cwd, 'plan.json'), { force: true });
  const { json } = await cli(['restore', 'plan', '--out', 'plan.json', ...more]);
  return ChainRestorePlan.parse(json()['plan']);
}

/** With `config`, the node reports it in `admin_nodeInfo`. */
async function startNode({ blocks }: Pick<ToyChain, 'blocks'>, config?: object): Promise<string> {
  const node = servers.use(await startFakeEthereumNode({ blocks }));
  if (config === undefined) return node.url;
  return overrideMethod(node.url, 'admin_nodeInfo', { protocols: { istanbul: { config } } });
}

/** The URL of a node like that at `url`, but for one method. */
async function overrideMethod(url: string, name: string, result: unknown): Promise<string> {
  const front = await serve(async (request, response) => {
    const body = (await readRequestBody(request)).toString();
    const { id, method } = JSON.parse(body);
    if (method === name) response.end(JSON.stringify({ jsonrpc: '2.0', id, result }));
    else response.end(await (await fetch(url, { method: 'POST', body })).text());
  });
  return servers.use(front).origin;
}

async function configure(url: string, more = '', genesis = 'genesis: ./genesis.json,'): Promise<void> {
  const node = `name: consortium, protocol: ethereum, client: quorum, enabled: true, monitor: { rpc: '${url}' },
      validators: [{ name: bank-a, rpc: '${url}' }], restore: { ${genesis} binary: ${client.binary} }${more}`;
  const config = [
    'network: acme',
    'vault: { folder: ./vault }',
    'encryption: none',
    'signing: { keyFile: ./signing-key.pem }',
  ];
  await writeFile(join(cwd, 'ledgerhold.yaml'), [...config, 'nodes:', `  - { ${node} }`].join('\n'));
}

let slots = 0;
async function backUp(config: object, blocks = chain): Promise<void> {
  const url = await startNode(blocks);
  // The toy's blocks have no seals that fit the genesis.
  await configure(url, '', '');
  slots += 1;
  expect(await cli(['backup', '--slot', `run-${slots}`])).toMatchObject({ exit: 0 });
  await configure(url);
  await writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config }));
}

/** All nodes of the config are gone. */
async function loseNodes(): Promise<void> {
  await servers.disposeAsync();
  servers = new AsyncDisposableStack();
}

async function runInShell(script: string, env?: Environment) {
  const environment = { PATH: process.env['PATH'], ...getEnvironment(env) };
  const program = startProgram({ argv: ['sh', '-ec', `cd "$0"\n${script}`, cwd], environment });
  program.stdout.resume();
  return program.ended;
}

describe('the kinds of GoQuorum networks', () => {
  test('restoring a GoQuorum Raft chain prints the steps to rejoin the cluster as a new peer', async () => {
    await backUp({});
    await plan();
    const { exit, json } = await apply();
    expect(exit).toBe(0);
    expect(await read('commands')).toMatch(/--raft .*--qlight\.client /);
    const { join: steps = [] } = ChainRestorePlan.shape.start.parse(json()['start']) ?? {};
    expect(steps.map(({ run }) => run).join()).toMatch(/raft\.removePeer.*raft\.addPeer.*--raftjoinexisting/);
  });

  test('a chain with old-style consensus settings keeps them, whether restored by command or by hand', async () => {
    await backUp({ istanbul: { epoch: 50 } });
    const { steps, start: _, networkGenesis: __, ...older } = await plan('--datadir', 'by-hand');
    expect(await apply()).toMatchObject({ exit: 0 });
    expect(await read('commands')).toMatch(/init \S+genesis-[0-9a-f]{16}\.json\n.* import .*\n.* init /);
    expect(await runInShell(steps.map(({ run }) => run).join('\n'))).toMatchObject({ status: 0 });
    const hazards = ['The genesis in these steps is only for the import.'];
    await writeFile(join(cwd, 'older.json'), JSON.stringify({ ...older, steps, hazards }));
    expect(await cli(['restore', 'apply', 'older.json', '--to', 'older'])).toMatchObject({ exit: 2 });
    for (const datadir of ['data', 'by-hand'])
      expect(await read(`${datadir}/genesis.json`)).toBe(await read('genesis.json'));
  });

  test('restoring a chain with contract-managed validators retries a block that the client rejects once', async () => {
    await backUp(CONTRACT);
    const { steps, start } = await plan();
    expect(steps.map(({ run }) => run)).toEqual(['ledgerhold restore apply plan.json --to DATADIR']);
    expect(start?.join.at(-1)?.run).toContain('istanbul.getValidators');
    const fifth = Buffer.from(chain.blocks[5] ?? []).toString('hex');
    const refused = await apply([], { TOY_REFUSES: fifth });
    expect(refused.json()).toMatchObject({
      error: { name: 'ImportRefused', message: expect.stringContaining('block 5') },
    });
    expect(await apply([], { TOY_REFUSES_ONCE: fifth })).toMatchObject({ exit: 0 });
    expect(await readFile(join(cwd, 'data/chain.rlp'))).toEqual(Buffer.concat(chain.blocks.slice(1)));
    expect(await read('commands')).toContain('--gcmode archive');
    expect(await read('commands')).not.toContain(' import ');
  });

  test('a chain that switched its consensus algorithm is restored with its original genesis file', async () => {
    await backUp({ istanbul: { testQBFTBlock: 5 } });
    await plan();
    expect(await apply()).toMatchObject({ exit: 0 });
    expect(await readFile(join(cwd, 'data/chain.rlp'))).toEqual(Buffer.concat(chain.blocks.slice(1)));
    expect((await read('commands')).match(/ init .*/g)).toEqual([` init ${join(cwd, 'genesis.json')}`]);
    expect(await read('commands')).toContain('--istanbul.blockperiod 1');
  });

  test('`doctor` and restore report a genesis file that lacks a protocol upgrade the running nodes have', async () => {
    await backUp(QBFT);
    const config = { ...QBFT, transitions: [{ block: 500, blockperiodseconds: 2 }] };
    await configure(await startNode(chain, config), '', 'genesis: ./genesis.json, keyKeptElsewhere: true,');
    const why = 'lacks rules that the monitor runs with: the transition at block 500';
    const doctor = await cli(['doctor']);
    expect([doctor.exit, doctor.stdout]).toEqual([2, expect.stringContaining(why)]);
    expect((await plan()).conflicts).toMatchObject([{ hazard: 'other-rules', why: `the genesis ${why}` }]);
    await loseNodes();
    expect((await apply()).json()).toMatchObject({ error: { name: 'RestoreConflict' } });
    await writeFile(join(cwd, 'current.json'), JSON.stringify({ config }));
    expect(await apply(['--dry-run', '--genesis', 'current.json'])).toMatchObject({ exit: 0 });
  });
});

test('a restore test can target a backup of a chain’s abandoned fork', async () => {
  await backUp(QBFT);
  await backUp(QBFT, await extendChain(chain, 5, buildBranch(8, 2)));
  const { exit, stdout } = await cli(['drill', '--set', 'consortium/1']);
  expect([exit, stdout]).toEqual([0, expect.stringContaining(`block 9, ${chain.hashes[9]}`)]);
  expect((await cli(['status'])).json()).toMatchObject({ chains: [{ drill: { set: 'consortium/1' } }] });
});

describe('other nodes and copies', () => {
  beforeEach(() => backUp(QBFT));

  test('a chain’s restore plan lists surviving nodes with their heights, and starts the highest first', async () => {
    await loseNodes();
    const chains = [
      await extendChain(chain, 10, buildBranch(2, 1)),
      await extendChain(chain, 10, buildBranch(5, 1)),
      chain,
      await extendChain(chain, 6, []),
    ];
    const urls = await Promise.all(chains.map((each) => startNode(each)));
    const { survivors = [], conflicts, start } = await plan('--survivor', ...urls.map((url) => `${url}/secret`));
    expect(survivors.map(({ state, head }) => `${state} ${head ?? '-'}`)).toEqual([
      'ahead 11',
      'ahead 14',
      'same 9',
      'behind 5',
      'unknown -',
      'unknown -',
    ]);
    expect(conflicts).toEqual([]);
    expect(start?.network[0]?.why).toContain(`${new URL(urls[1] ?? '').host} has the most, up to block 14`);
    expect(start?.network.map(({ run }) => run).join()).toMatch(
      /surviving nodes first.*one by one, without --mine.*with --mine/,
    );
    expect(await read('plan.json')).not.toContain('secret');
  });

  test('a chain restore prints the steps to restart the network, unless it is producing blocks again', async () => {
    const print = (to: string) => runCli(['restore', 'apply', 'plan.json', '--to', to], { cwd, env: getEnvironment() });
    await plan();
    const halted = await print('halted');
    expect([halted.stderr, halted.stdout]).toEqual(['', expect.stringContaining('Start the surviving nodes first')]);
    await configure(await startNode(await extendChain(chain, 10, buildBranch(2, 1))));
    expect((await print('running')).stdout).toMatch(
      /^consortium is restored .*If the network has halted, start no node yet[^\n]*\n$/s,
    );
  });

  test('planning a chain restore rescues blocks that a crashed node still has beyond its reported height', async () => {
    const { blocks } = await extendChain(chain, 10, buildBranch(12, 1));
    const crashed = await overrideMethod(await startNode({ blocks }), 'eth_blockNumber', '0x3');
    const { survivors, saved, start } = await plan('--survivor', crashed);
    expect(survivors?.[0]).toMatchObject({ state: 'ahead', head: 21, shown: 3 });
    expect(saved).toMatchObject({ first: 10, last: { number: 21 } });
    expect(await readFile(saved?.file ?? '')).toEqual(Buffer.concat(blocks.slice(10)));
    expect(start?.network.map(({ run }) => run).join()).toMatch(/Replace 127.*importChain.*restore check.*with --mine/);
    expect((await check('--rpc', crashed)).json()).toMatchObject({ code: 'BEHIND', nodes: [{ state: 'crashed' }] });

    await loseNodes();
    expect((await plan()).saved).toEqual(saved);
  });

  test('rerunning `restore plan` saves a surviving node’s blocks again if the saved file was truncated', async () => {
    const { blocks } = await extendChain(chain, 10, buildBranch(4, 1));
    const url = await startNode({ blocks });
    const { file = '' } = (await plan('--survivor', url)).saved ?? {};
    await writeFile(`${file}.unfinished`, 'half');
    await truncate(file, 100);
    await plan('--survivor', url);
    expect(await readFile(file)).toEqual(Buffer.concat(blocks.slice(10)));
    expect(existsSync(`${file}.unfinished`)).toBe(false);
  });

  test('a chain’s restore plan recovers blocks newer than the backup from a node’s exported block file', async () => {
    const { blocks } = await extendChain(chain, 10, buildBranch(4, 1));
    await writeFile(join(cwd, 'sent.rlp.gz'), gzipSync(Buffer.concat(blocks)));
    const { saved } = await plan('--survivor', 'sent.rlp.gz');
    expect(await readFile(saved?.file ?? '')).toEqual(Buffer.concat(blocks.slice(10)));
    for (const bytes of ['', Buffer.concat(blocks).subarray(0, -1), Buffer.concat(blocks.slice(11))]) {
      await writeFile(join(cwd, 'bad.rlp'), bytes);
      expect(await cli(['restore', 'plan', '--survivor', 'bad.rlp'])).toMatchObject({ exit: 2 });
    }
  });

  test('a surviving node’s blocks on another fork are saved, but never offered for import', async () => {
    const { blocks } = await extendChain(chain, 4, buildBranch(9, 2));
    const { survivors, saved } = await plan('--survivor', await startNode({ blocks }));
    const [, file = ''] = /saved in (.*)/.exec(survivors?.[0]?.text ?? '') ?? [];
    expect([saved, await readFile(file)]).toEqual([undefined, Buffer.concat(blocks.slice(4))]);
    expect((await plan()).conflicts).toEqual([]);
  });

  test('`restore check` fails until every node has the newer blocks that the plan took from a surviving node', async () => {
    const ahead = await startNode(await extendChain(chain, 10, buildBranch(4, 1)));
    const forked = await startNode(await extendChain(chain, 10, buildBranch(6, 2)));
    await plan('--survivor', ahead);
    expect((await check()).json()).toMatchObject({ code: 'BEHIND', block: 13 });
    expect(await check('--rpc', ahead)).toMatchObject({ exit: 0 });
    expect((await check('--wait', '--rpc', ahead, forked)).json()).toMatchObject({ code: 'FORKED' });
    await loseNodes();
    expect(await check()).toMatchObject({ exit: 3 });
  });

  test.each([
    ['a longer branch', 4, 9, 'other-branch'],
    ['a shorter branch', 4, 2, 'other-branch'],
    ['another chain', 0, 12, 'other-chain'],
  ])(
    'a chain restore is refused if its plan found a surviving node on %s, even if that node is now offline',
    async (_, keep, more, state) => {
      const { survivors } = await plan(
        '--survivor',
        await startNode(await extendChain(chain, keep, buildBranch(more, 2))),
      );
      expect(survivors?.[0]?.state).toBe(state);
      await loseNodes();
      const { exit, json } = await apply();
      expect([exit, json(), existsSync(join(cwd, 'data'))]).toMatchObject([
        5,
        { error: { name: 'RestoreConflict' } },
        false,
      ]);
      expect(await apply(['--dry-run', '--accept', 'other-branch'])).toMatchObject({ exit: 0 });
    },
  );

  test('a chain restore plan reports a conflict if two surviving nodes have different blocks after the backup', async () => {
    const longer = await startNode(await extendChain(chain, 10, buildBranch(6, 2)));
    const shorter = await startNode(await extendChain(chain, 10, buildBranch(3, 3)));
    const { conflicts } = await plan('--survivor', shorter, longer);
    expect(conflicts).toMatchObject([
      { hazard: 'other-branch', why: expect.stringContaining('their block 12 differs') },
    ]);
  });

  test('a chain restore is refused if two nodes that are still running disagree about a block', async () => {
    await configure(await startNode(await extendChain(chain, 10, buildBranch(3, 3))));
    await plan('--survivor', await startNode(await extendChain(chain, 10, buildBranch(6, 2))));
    expect(await apply()).toMatchObject({ exit: 5, stdout: expect.stringContaining('their block 12 differs') });
  });

  test('a lost chain’s restore can be planned by name, without a config', async () => {
    await rm(join(cwd, 'ledgerhold.yaml'));
    const lost = await plan('--lost', 'consortium', '--vault', 'vault', '--accept', 'unproven');
    expect(lost).toMatchObject({ node: 'consortium', head: { number: 9 } });
  });

  test('`restore apply` stops if, since planning, a node has come online with a different fork of the chain', async () => {
    expect((await plan()).conflicts).toEqual([]);
    await configure(await startNode(await extendChain(chain, 8, buildBranch(5, 2))));
    expect(await apply()).toMatchObject({
      exit: 5,
      stdout: expect.stringContaining('bank-a is at block 12 of another branch'),
    });
  });

  test('`restore apply` refuses a chain’s plan if more blocks were backed up after the plan was made', async () => {
    await plan();
    await backUp(QBFT, await extendChain(chain, 10, buildBranch(3, 1)));
    expect(await apply(['--dry-run'])).toMatchObject({ exit: 0 });
    await loseNodes();
    expect(await apply()).toMatchObject({ exit: 5, stdout: expect.stringContaining('the vault is at block 12') });
  });

  test('a chain restore is refused if a consortium member has newer backups than the vault', async () => {
    await mkdir(join(cwd, 'member'));
    expect(await cli(['members', 'add', 'bank-a', '--folder', join(cwd, 'member'), '--deliver'])).toMatchObject({
      exit: 0,
    });
    await cp(join(cwd, 'vault'), join(cwd, 'older'), { recursive: true });
    await backUp(QBFT, await extendChain(chain, 10, buildBranch(3, 1)));
    expect(await cli(['deliver'])).toMatchObject({ exit: 0 });
    expect((await plan('--compare', 'older')).survivors?.slice(2).map(({ state }) => state)).toEqual([
      'behind',
      'same',
    ]);
    await rm(join(cwd, 'vault'), { recursive: true });
    await cp(join(cwd, 'older'), join(cwd, 'vault'), { recursive: true });
    const remedy = expect.stringContaining('member/ledgerhold/acme/bank-a');
    expect((await plan()).conflicts).toMatchObject([{ hazard: 'newer-copy', remedy }]);
    expect(await apply()).toMatchObject({ exit: 5 });
  });

  test('`restore plan` exits with 2 if the node (--survivor) or backup copy (--compare) cannot be read', async () => {
    const url = await startNode(chain);
    await loseNodes();
    expect(await cli(['restore', 'plan', '--survivor', url])).toMatchObject({ exit: 2 });
    expect(await cli(['restore', 'plan', '--compare', 'nowhere'])).toMatchObject({ exit: 2 });
  });
});

describe('private transactions', () => {
  const missing = { error: { name: 'PrivateStateMissing' } };

  test('restoring a chain with private transactions is refused until PRIVATE_CONFIG is set', async () => {
    await backUp({});
    await configure(
      await startNode(chain),
      ", components: { tessera: { postgres: { url: 'postgres://127.0.0.1:1/tessera' } } }",
    );
    const survivor = await startNode(await extendChain(chain, 10, buildBranch(2, 1)));
    const { steps } = await plan('--lost', 'consortium', '--survivor', survivor);
    expect((await apply()).json()).toMatchObject(missing);
    expect((await runInShell(steps[0]?.run ?? '')).stderr).toContain('PRIVATE_CONFIG');
    expect(existsSync(join(cwd, 'commands'))).toBe(false);
    const restored = (await apply([], { PRIVATE_CONFIG: 'ignore' })).json();
    expect(restored).toMatchObject({ code: 'RESTORED', privateState: 'left-out' });
    // Raft's other nodes may be parties.
    expect(JSON.stringify(restored['start'])).toMatch(/PRIVATE_CONFIG:\?[^#]* import \S*blocks-10-11/);
  });

  test('a chain with private transactions is restored only if their private data is available', async () => {
    const transaction = [0, 0, 21_000, new Uint8Array(0), 0, new Uint8Array(64).fill(7), 37, 1, 1];
    chain = await extendChain(chain, 10, [{ transactions: [transaction] }]);
    await backUp(QBFT);
    await plan();
    expect((await apply()).json()).toMatchObject(missing);
    expect((await apply([], { PRIVATE_CONFIG: 'tm.ipc', TOY_PAYLOAD: '0x' })).json()).toMatchObject(missing);
    expect(existsSync(join(cwd, 'data/.ledgerhold-restored.json'))).toBe(false);
    const restored = await apply([], { PRIVATE_CONFIG: 'tm.ipc', TOY_PAYLOAD: '0x60' });
    expect(restored.json()).toMatchObject({ code: 'RESTORED', privateState: 'restored' });
    expect(await cli(['drill'])).toMatchObject({ exit: 0, stdout: expect.stringContaining('without private state') });
    expect((await cli(['status'])).stdout).toMatch(/"drill":\{.*"outcome":"passed"/);
  });

  test('private state is not checked after a change of past rules, even if the client refuses no block', async () => {
    const transaction = [0, 0, 21_000, new Uint8Array(0), 0, new Uint8Array(64).fill(7), 37, 1, 1];
    chain = await extendChain(chain, 10, [{ transactions: [transaction] }]);
    await configure(await startNode(chain));

    for (const maxCodeSize of [24, 64]) {
      await writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config: { maxCodeSize } }));
      expect(await cli(['backup', '--slot', `size-${maxCodeSize}`])).toMatchObject({ exit: 0 });
    }
    await plan();

    const { json, stderr } = await apply([], { PRIVATE_CONFIG: 'tm.ipc', TOY_PAYLOAD: '0x60' });
    expect(json()).toMatchObject({ code: 'RESTORED', privateState: 'not-checked' });
    expect(stderr).toContain('private state is not checked');
  });
});

test('a key that is moved into the data directory during an import is kept, also if the import fails', async () => {
  await backUp(QBFT);
  await plan();
  const fails = { TOY_REFUSES: Buffer.from(chain.blocks[5] ?? []).toString('hex') };
  for (const [name, env, exit] of [
    ['nodekey', {}, 0],
    ['nodekey', fails, 1],
    ['account.json', fails, 1],
  ] as const) {
    await writeFile(join(cwd, name), 'only copy');
    await utimes(join(cwd, name), 1, 1);
    expect(await apply([], { ...env, TOY_MOVED: join(cwd, name) })).toMatchObject({ exit });
    expect(await read(`data/geth/${name}`)).toBe('only copy');
    await rm(join(cwd, 'data'), { recursive: true });
  }
});

describe('restore run', () => {
  const run = async (...more: string[]) => (await cli(['restore', 'run', '--fenced', ...more])).json();

  test('keeps what is in the data directory, and takes the client from the config and not from the plan', async () => {
    await backUp(QBFT);
    await loseNodes();
    await writeFile(join(cwd, 'plan.json'), JSON.stringify({ ...(await plan()), binary: '/nowhere' }));
    expect(await run('plan.json')).toMatchObject({ error: { remedy: expect.stringContaining('--datadir') } });
    expect(await run('plan.json', '--datadir', 'vault')).toMatchObject({ error: { name: 'DatadirNotEmpty' } });
    expect(await run('plan.json', '--datadir', 'data')).toMatchObject({ step: { id: 'find-survivors' } });
    expect(await run('--survivor', 'blocks.rlp')).toMatchObject({ error: { name: 'UsageError' } });

    // As after a kill during the import.
    await mkdir(join(cwd, 'data/.ledgerhold-restore'), { recursive: true });
    await writeFile(join(cwd, 'data/kept'), 'only copy');
    expect(await run('--done', 'find-survivors')).toMatchObject({ step: { id: 'node-files' } });
    expect(await read('data/kept')).toBe('only copy');

    await rm(join(cwd, 'data'), { recursive: true });
    expect(await run()).toMatchObject({ step: { id: 'node-files' } });
    expect(await readFile(join(cwd, 'data/chain.rlp'))).toEqual(Buffer.concat(chain.blocks));
  });

  test('has the steps that the plan prints and `restore check` checks, and a backup meanwhile does no harm', async () => {
    await backUp(QBFT);
    const planned = (await cli(['restore', 'plan', '--out', 'plan.json'])).json()['steps'] as ListedStep[];
    const { stdout } = await runCli(['restore', 'plan'], { cwd });
    expect(stdout.match(/^\d+\. .*/gm)).toEqual(planned.map(({ title }) => expect.stringContaining(title)));
    const listOpenSteps = async () =>
      ((await check()).json()['steps'] as CheckedStep[]).flatMap(({ id, state }) => (state === 'done' ? [] : id));
    expect(await listOpenSteps()).toEqual([
      'node-files',
      'align-nodes',
      'restart-validators',
      'new-block',
      'backup-consortium',
    ]);

    await loseNodes();
    // The config names no other node, so only a person knows about them.
    expect(await run('plan.json', '--datadir', 'data', '--done', 'find-survivors', 'node-files')).toMatchObject({
      step: { id: 'align-nodes', state: 'unknown' },
    });
    expect(await run('--done', 'align-nodes')).toMatchObject({ step: { id: 'restart-validators' } });
    await run('--done', 'restart-validators');
    expect(await listOpenSteps()).toEqual(['start-node', 'new-block', 'backup-consortium']);
    await backUp(QBFT, await extendChain(chain, 10, buildBranch(2, 1)));
    expect(await run()).toMatchObject({ code: 'RECOVERED', steps: planned.map(({ id }) => ({ id })) });
  });

  test('does not go on without the blocks that the plan has saved', async () => {
    await backUp(QBFT);
    const { saved } = await plan('--survivor', await startNode(await extendChain(chain, 10, buildBranch(2, 1))));
    await loseNodes();
    await rm(saved?.file ?? '');
    const args = ['plan.json', '--datadir', 'data', '--done', 'find-survivors', 'node-files', 'align-nodes'];
    expect(await run(...args)).toMatchObject({ error: { message: expect.stringContaining('not at hand') } });
    expect(await apply()).toMatchObject({ exit: 0 });
    expect(await run(...args)).toMatchObject({ step: { id: 'align-nodes', state: 'not-done' } });
  });
});
