import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineError, LedgerholdError } from '../../../core/errors.ts';
import { guardedHttp } from '../../../io/http.ts';
import { jsonRpc } from '../../../io/json-rpc.ts';
import { type KeptProgram, startKept } from '../../../io/kept-program.ts';

/** A node of the demo's chain does not start, or a call to it failed. */
export const DemoNodeFailed = defineError('DemoNodeFailed', 'external', (what: string, options?: ErrorOptions) => [
  what,
  'Run it again. Without the package @foundry-rs/anvil, the demo runs without a chain.',
  options,
]);

/** This package has a complete Ethereum node. Another package has the program for each platform. */
export const ANVIL_PACKAGE = '@foundry-rs/anvil';

/** Path of the program for this machine; undefined if npm has not installed it. `from`: the module that needs it. */
export function findAnvil(from: string): string | undefined {
  const arch = process.arch === 'x64' ? 'amd64' : process.arch;
  try {
    const owner = createRequire(from).resolve(`${ANVIL_PACKAGE}/package.json`);
    return createRequire(owner).resolve(`${ANVIL_PACKAGE}-${process.platform}-${arch}/bin/anvil`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND') return undefined;
    throw error;
  }
}

interface AnvilOptions {
  readonly binary: string;
  readonly name: string;
  readonly port: number;
  /** Path of a file. */
  readonly genesis: string;
  readonly chainId: number;
  readonly signal?: AbortSignal;
}

/** A node that makes blocks only on request. Its JSON-RPC is on loopback. */
export interface Anvil {
  /** Rejects with `DemoNodeFailed` if there is no result. */
  ask(method: string, ...params: readonly unknown[]): Promise<unknown>;
  stop(): Promise<void>;
}

/**
 * Only transactions change the state, so that other clients compute the same one: no account has money at the start,
 * there is no contract, and gas is free.
 */
const ONLY_TRANSACTIONS = [
  ...['--accounts', '1', '--balance', '0', '--base-fee', '0', '--gas-price', '0'],
  ...['--disable-default-create2-deployer', '--hardfork', 'cancun'],
];
/** Blocks are final after two more. States stay in memory; otherwise anvil writes gigabytes to the home folder. */
const ON_DEMAND = ['--no-mining', '--slots-in-an-epoch', '1', '--prune-history=64', '--silent'];

/** Resolves when the node answers. Rejects with `DemoNodeFailed`, or the signal's reason. */
export async function startAnvil(options: AnvilOptions): Promise<Anvil> {
  const { binary, name, port, genesis, chainId, signal } = options;
  const place = ['--host', '127.0.0.1', '--port', String(port), '--chain-id', String(chainId), '--init', genesis];
  const program = startKept([binary, ...place, ...ONLY_TRANSACTIONS, ...ON_DEMAND], {});
  const url = `http://127.0.0.1:${port}`;
  const rpc = jsonRpc({ name, url, http: guardedHttp({ origins: [url] }) });
  const ask: Anvil['ask'] = async (method, ...params) => {
    const batch = await rpc([{ method, params }], signal);
    const outcome = batch.kind === 'answers' ? batch.outcomes[0] : undefined;
    if (outcome !== undefined && 'result' in outcome) return outcome.result;
    throw new DemoNodeFailed(`${name} failed at ${method}: ${outcome?.error.message ?? 'no answer'}`);
  };
  try {
    await untilItAnswers(name, program, () => ask('eth_blockNumber'), signal);
  } catch (error) {
    await program.stop();
    throw error;
  }
  return { ask, stop: () => program.stop() };
}

/** It usually takes a tenth of a second. */
const READY_WITHIN_MS = 20_000;
const PAUSE_MS = 25;

async function untilItAnswers(
  name: string,
  program: KeptProgram,
  ask: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<void> {
  let over: string | undefined;
  void program.ended.then(({ status, said }) => (over = `it ended with ${status}: ${said}`));
  let cause: unknown;
  for (let waited = 0; waited < READY_WITHIN_MS && over === undefined; waited += PAUSE_MS) {
    try {
      await ask();
      return;
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof LedgerholdError)) throw error;
      cause = error;
    }
    await sleep(PAUSE_MS);
  }
  throw new DemoNodeFailed(`${name} does not start: ${over ?? 'no answer'}`, { cause });
}
