import { accessSync, constants } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe } from '@jest/globals';
import { createGuardedHttp } from '#io/http/http.ts';
import { createJsonRpcClient } from '#io/http/json-rpc.ts';
import { startProgram } from '#io/process/program.ts';
import { reserveFreePorts, type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';
import { pollUntilDefined } from '../processes.ts';

export type GethVersion = '1.17.8' | '1.13.15';

/** Where `scripts/install-geth.sh` puts it; undefined if it is not on this machine. */
export function findGeth(version: GethVersion): string | undefined {
  const path = join(
    process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache', 'ledgerhold'),
    'bin',
    `geth-${version}`,
  );
  try {
    accessSync(path, constants.X_OK);
    return path;
  } catch {
    return undefined;
  }
}

/** `describe` with the program, skipped by name where it is not built. */
export function describeWithGeth(version: GethVersion, name: string, tests: (binary: string) => void): void {
  const binary = findGeth(version);
  if (binary === undefined) describe.skip(`${name} (geth ${version} is not built)`, () => tests(''));
  else describe(name, () => tests(binary));
}

/** A running node with its JSON-RPC on loopback. */
export interface GethNode {
  readonly url: string;
  readonly datadir: string;
  /** Makes one JSON-RPC call. Rejects unless it returns a result. */
  ask(method: string, ...params: readonly unknown[]): Promise<unknown>;
  /** Stops the node gracefully, and keeps its datadir. */
  stop(): Promise<void>;
}

/** Runs geth, and resolves to its stdout. Rejects with its stderr if it fails. */
export async function runGeth(binary: string, args: readonly string[]): Promise<string> {
  const program = startProgram({ argv: [binary, ...args], environment: {} });
  const out = Buffer.concat(await Array.fromAsync(program.stdout as AsyncIterable<Buffer>)).toString();
  const { status, stderr } = await program.ended;
  if (status !== 0) throw new Error(`geth ${args.join(' ')} ended with ${status}: ${stderr}`);
  return out;
}

/**
 * Starts a node that seals a block for each transaction, on a datadir that may hold such a chain already.
 * It may seal empty blocks too, so a test cannot know its height.
 */
export function startDevGeth(binary: string, datadir: string): Promise<GethNode> {
  return startGeth(binary, datadir, ['--dev', '--cache', '128', '--nodiscover', '--maxpeers', '0']);
}

/** Starts geth on free ports, with all RPC namespaces that tests use. */
export async function startGeth(binary: string, datadir: string, args: readonly string[]): Promise<GethNode> {
  const [port = 0, engine = 0] = await reserveFreePorts(2);
  const argv = [
    binary,
    '--datadir',
    datadir,
    ...args,
    '--ipcdisable',
    '--http',
    '--http.addr',
    '127.0.0.1',
    '--http.port',
    String(port),
    '--http.api',
    'eth,debug,admin,web3,clique',
    '--authrpc.port',
    String(engine),
  ];
  const program = startSupervisedProgram(argv, {});
  const url = `http://127.0.0.1:${port}`;
  const rpc = createJsonRpcClient({ name: 'geth', url, http: createGuardedHttp({ origins: [url] }) });
  const ask = async (method: string, ...params: readonly unknown[]) => {
    const batch = await rpc([{ method, params }]);
    const outcome = batch.kind === 'answers' ? batch.outcomes[0] : undefined;
    if (outcome !== undefined && 'result' in outcome) return outcome.result;
    throw new Error(`${method}: ${outcome?.error.message ?? 'no answer'}`);
  };
  await waitForRpc(program, () => ask('eth_blockNumber'));
  return { url, datadir, ask, stop: () => program.stop() };
}

async function waitForRpc(program: SupervisedProgram, ask: () => Promise<unknown>): Promise<void> {
  let exitMessage: string | undefined;
  void program.ended.then(({ status, stderr }) => (exitMessage = `${status}: ${stderr}`));
  const probe = async (): Promise<true | undefined> => {
    if (exitMessage !== undefined) throw new Error(`geth ended with ${exitMessage}`);
    return ask().then(
      () => true,
      () => undefined,
    );
  };
  try {
    await pollUntilDefined(probe, 'an answer of geth', 200);
  } catch (error) {
    await program.stop();
    throw error;
  }
}

/** Waits until the node has block `number`. */
export async function waitForBlock(node: GethNode, number: number): Promise<void> {
  const has = async () => Number(await node.ask('eth_blockNumber')) >= number || undefined;
  await pollUntilDefined(has, `block ${number}`, 200);
}

/** Reads the genesis of a stopped node's datadir, in the format that `init` takes. */
export const dumpGenesis = (binary: string, datadir: string): Promise<string> =>
  runGeth(binary, ['--datadir', datadir, 'dumpgenesis']);

/** A temporary folder that is removed on disposal. */
export async function createTempFolder(): Promise<AsyncDisposable & { readonly path: string }> {
  const path = await mkdtemp(join(tmpdir(), 'ledgerhold-geth-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

/** Deploys one contract, and then sends `count` transfers one by one. */
export async function sendTransactions(node: GethNode, count: number): Promise<void> {
  const [from] = (await node.ask('eth_accounts')) as string[];
  const send = async (transaction: object) => {
    const hash = await node.ask('eth_sendTransaction', { from, ...transaction });
    const fetchReceipt = () => node.ask('eth_getTransactionReceipt', hash).catch(() => null);
    await pollUntilDefined(
      async () => (await fetchReceipt()) ?? undefined,
      `transaction ${String(hash)} in a block`,
      10,
    );
  };
  // Puts 1 into its storage and returns a word of code.
  await send({ data: '0x6001600055600160005260206000f3', gas: '0x30000' });
  // The recipients start above the addresses of the precompiled contracts.
  for (let n = 0; n < count; n += 1)
    await send({ to: `0x${(0x1000 + n).toString(16).padStart(40, '0')}`, value: '0x1' });
}
