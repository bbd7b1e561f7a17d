import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { readRequestBody, serve } from '../../support/loopback.ts';
import { type Account, createAccount, toBytes } from './accounts.ts';
import { splitBlocks } from './blocks.ts';
import { type Database, exportBlocks, insertBlocks, loadDatabase, readHead, saveDatabase } from './chain.ts';
import { runScript } from './console.ts';
import { startRaft, stopRaft } from './raft.ts';
import { type Call, handleRpcCall } from './rpc.ts';
import { buildGenesisBlock, detectEngine, type Genesis } from './rules.ts';
import { findForgottenChange, type RunningNode, startSealing } from './running-node.ts';

export interface Invocation {
  readonly args: string[];
  readonly cwd: string;
  readonly terminated: Promise<'SIGTERM' | 'SIGKILL'>;
}

export interface Exit {
  readonly status: number;
  readonly stdout?: string;
  readonly stderr?: string;
}

/** State shared by all processes of the mock GoQuorum. */
export interface Machine {
  /** In the order of their starts. */
  readonly nodes: RunningNode[];
  /** In seconds. */
  now: number;
}

const SWITCHES = ['nodiscover', 'ipcdisable', 'http', 'mine', 'raft', 'qlight.client'];
const SETTINGS = [
  'datadir',
  'config',
  'cache',
  'networkid',
  'syncmode',
  'nat',
  'maxpeers',
  'pcscdpath',
  'exec',
  'miner.threads',
  'http.addr',
  'http.port',
  'http.api',
  'istanbul.blockperiod',
  'istanbul.requesttimeout',
  'gcmode',
  'raftport',
  'raftjoinexisting',
  'raftlogdir',
  'qlight.client.serverNode',
  'qlight.client.serverNodeRPC',
];
const OPTIONS = Object.fromEntries([
  ...SWITCHES.map((name) => [name, { type: 'boolean' }]),
  ...SETTINGS.map((name) => [name, { type: 'string' }]),
]);
type Flags = Readonly<Record<string, string | undefined>>;

/** Legacy IBFT block period in seconds. `import` always uses it, and a node does unless an option overrides it. */
const DEFAULT_PERIOD = 5;

/** Runs one GoQuorum command line. An option that the mock does not know is an error. */
export async function runCommand(machine: Machine, { args, cwd, terminated }: Invocation): Promise<Exit> {
  try {
    const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
    const flags = values as Flags;
    const [command, operand = '', ...range] = positionals;
    if (command === 'version') return { status: 0, stdout: 'Geth\nVersion: 1.10.3-stable\nQuorum Version: 24.4.1\n' };
    if (command === 'attach') return { status: 0, stdout: runScript(machine.nodes, operand, flags['exec'] ?? '') };
    const datadir = resolve(cwd, flags['datadir'] ?? '');
    if (machine.nodes.some((node) => node.datadir === datadir))
      throw new Error('datadir already used by another process');
    const account = loadNodeKey(datadir);
    if (command === 'init') return init(datadir, resolve(cwd, operand));
    const database = loadDatabase(datadir);
    if (database === undefined) throw new Error('No existing genesis');
    if (command === 'import') return importFile(datadir, database, resolve(cwd, operand));
    if (command === 'export') return exportFile(database, resolve(cwd, operand), range);
    if (command !== undefined) throw new Error(`invalid command: "${command}"`);
    return await runNode(machine, { datadir, database, account }, flags, terminated);
  } catch (error) {
    return { status: 1, stderr: `Fatal: ${(error as Error).message}\n` };
  }
}

/** Every command creates a key where there is none. */
function loadNodeKey(datadir: string): Account {
  const file = join(datadir, 'geth/nodekey');
  mkdirSync(dirname(file), { recursive: true });
  if (!existsSync(file)) writeFileSync(file, Buffer.from(createAccount().key).toString('hex'));
  return createAccount(toBytes(readFileSync(file, 'utf8')));
}

/** A second `init` replaces the rules, and keeps the blocks. */
function init(datadir: string, file: string): Exit {
  const genesis = JSON.parse(readFileSync(file, 'utf8')) as Genesis;
  const block = buildGenesisBlock(genesis);
  const { chain = [block], hidden = [] } = loadDatabase(datadir) ?? {};
  if (chain[0].hash !== block.hash)
    throw new Error('Failed to write genesis block: database contains incompatible genesis');
  saveDatabase(datadir, { genesis, chain, hidden });
  return { status: 0 };
}

function importFile(datadir: string, database: Database, file: string): Exit {
  const bytes = file.endsWith('.gz') ? gunzipSync(readFileSync(file)) : readFileSync(file);
  const genesis = Buffer.from(database.chain[0].bytes);
  const blocks = splitBlocks(bytes).filter((block) => !genesis.equals(block));
  try {
    insertBlocks(database, blocks, { config: database.genesis.config, defaultPeriod: DEFAULT_PERIOD, canCall: false });
    return { status: 0 };
  } catch (error) {
    return { status: 1, stderr: `ERROR Import error err="invalid block: ${(error as Error).message}"\n` };
  } finally {
    saveDatabase(datadir, database);
  }
}

function exportFile(database: Database, file: string, range: readonly string[]): Exit {
  writeFileSync(file, exportBlocks(database, ...range.map(Number)));
  return { status: 0 };
}

async function runNode(
  machine: Machine,
  { datadir, database, account }: Pick<RunningNode, 'datadir' | 'database' | 'account'>,
  flags: Flags,
  terminated: Invocation['terminated'],
): Promise<Exit> {
  const { config } = database.genesis;
  if (detectEngine(config) === 'raft' && !('raft' in flags)) throw new Error('Consensus not specified. Exiting!!');
  const staticNodes = readStaticNodes(datadir);
  const rules = { config, defaultPeriod: Number(flags['istanbul.blockperiod'] ?? DEFAULT_PERIOD), canCall: true };
  const saved = readHead(database.chain);
  const raftOptions = {
    folder: flags['raftlogdir'] ?? datadir,
    nodeId: account.id,
    staticNodes,
    joinExisting: flags['raftjoinexisting'] === undefined ? undefined : Number(flags['raftjoinexisting']),
    head: saved.hash,
  };
  const panicked = Promise.withResolvers<Exit>();
  const node: RunningNode = {
    datadir,
    database,
    account,
    staticNodes,
    url: `http://127.0.0.1:${flags['http.port']}`,
    rules,
    apis: (flags['http.api'] ?? 'eth,net,web3').split(','),
    acceptsPeers: flags['maxpeers'] !== '0',
    startedAt: machine.now,
    // A light client starts no Raft service.
    raft: 'raft' in flags && !('qlight.client' in flags) ? startRaft(raftOptions) : undefined,
    pool: [],
    sealing: 'off',
    isFastSyncing: saved.number === 0 && database.hidden.length > 0,
    forgotten: findForgottenChange(database.chain, rules),
    panic: (message) => panicked.resolve({ status: 2, stderr: `panic: ${message}\n` }),
  };
  const answer = (call: Call) => ({ jsonrpc: '2.0', id: call.id, ...handleRpcCall(node, () => machine.nodes, call) });
  await using _server = await serve(async (request, response) => {
    const body = JSON.parse(await readRequestBody(request)) as Call | Call[];
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(Array.isArray(body) ? body.map(answer) : answer(body)));
  }, Number(flags['http.port']));
  if ('mine' in flags) startSealing(node);
  machine.nodes.push(node);
  const exit = await Promise.race([
    panicked.promise,
    terminated.then((signal) => ({ status: signal === 'SIGTERM' ? 0 : 137 })),
  ]);
  machine.nodes.splice(machine.nodes.indexOf(node), 1);
  // State is written only at an orderly end.
  saveDatabase(datadir, database, exit.status === 0 ? undefined : saved.number);
  if (node.raft !== undefined) stopRaft(node.raft);
  return exit;
}

function readStaticNodes(datadir: string): string[] {
  const file = join(datadir, 'static-nodes.json');
  const enodes = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as string[]) : [];
  return enodes.map((enode) => new URL(enode).username);
}
