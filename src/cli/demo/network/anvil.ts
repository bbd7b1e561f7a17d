import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineError, getErrorCode, LedgerholdError } from '#core/errors.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createJsonRpcClient } from '#io/http/json-rpc.ts';
import { type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';

/** A node of the demo's chain did not start, or a call to it failed. */
export const DemoNodeFailed = defineError('DemoNodeFailed', 'external', (what: string, options?: ErrorOptions) => [
  what,
  'Run it again. Without the package @foundry-rs/anvil, the demo runs without a chain.',
  options,
]);

/** Provides a complete Ethereum node. The binary for each platform is in a separate package. */
export const ANVIL_PACKAGE = '@foundry-rs/anvil';

/** Returns the path of this platform's anvil binary, resolved from the given module; undefined if not installed. */
export function findAnvilBinary(fromModuleUrl: string): string | undefined {
  const arch = process.arch === 'x64' ? 'amd64' : process.arch;
  try {
    const owner = createRequire(fromModuleUrl).resolve(`${ANVIL_PACKAGE}/package.json`);
    return createRequire(owner).resolve(`${ANVIL_PACKAGE}-${process.platform}-${arch}/bin/anvil`);
  } catch (error) {
    if (getErrorCode(error) === 'MODULE_NOT_FOUND') return undefined;
    throw error;
  }
}

interface AnvilOptions {
  readonly binary: string;
  readonly name: string;
  readonly port: number;
  /** Path of the genesis file. */
  readonly genesis: string;
  readonly chainId: number;
  readonly signal?: AbortSignal;
}

/** An Ethereum node that mines blocks only on request and serves JSON-RPC on loopback. */
export interface Anvil {
  /** Calls a JSON-RPC method. Rejects with `DemoNodeFailed` if there is no result. */
  call(method: string, ...params: readonly unknown[]): Promise<unknown>;
  stop(): Promise<void>;
}

/**
 * Flags that let only transactions change the state, so that other clients compute the same state: no funded accounts,
 * no predeployed contract, and free gas.
 */
const REPRODUCIBLE_STATE_FLAGS = [
  '--accounts',
  '1',
  '--balance',
  '0',
  '--base-fee',
  '0',
  '--gas-price',
  '0',
  '--disable-default-create2-deployer',
  '--hardfork',
  'cancun',
];
/**
 * Anvil flags: mine only on request, finalize a block once two more follow it, and keep old states only in memory,
 * because anvil otherwise writes gigabytes to the home folder.
 */
const ON_DEMAND_MINING_FLAGS = ['--no-mining', '--slots-in-an-epoch', '1', '--prune-history=64', '--silent'];

/** Resolves when the node answers. Rejects with `DemoNodeFailed`, or the signal's reason. */
export async function startAnvil(options: AnvilOptions): Promise<Anvil> {
  const { binary, name, port, genesis, chainId, signal } = options;
  const networkArgs = ['--host', '127.0.0.1', '--port', String(port), '--chain-id', String(chainId), '--init', genesis];
  const program = startSupervisedProgram(
    [binary, ...networkArgs, ...REPRODUCIBLE_STATE_FLAGS, ...ON_DEMAND_MINING_FLAGS],
    {},
  );
  const url = `http://127.0.0.1:${port}`;
  const rpc = createJsonRpcClient({ name, url, http: createGuardedHttp({ origins: [url] }) });
  const call: Anvil['call'] = async (method, ...params) => {
    const batch = await rpc([{ method, params }], signal);
    const outcome = batch.kind === 'answers' ? batch.outcomes[0] : undefined;
    if (outcome !== undefined && 'result' in outcome) return outcome.result;
    throw new DemoNodeFailed(`${name} failed at ${method}: ${outcome?.error.message ?? 'no answer'}`);
  };
  try {
    await waitUntilReady(name, program, () => call('eth_blockNumber'), signal);
  } catch (error) {
    await program.stop();
    throw error;
  }
  return { call, stop: () => program.stop() };
}

/** Startup usually takes a tenth of a second. */
const READY_TIMEOUT_MS = 20_000;
const POLL_INTERVAL_MS = 25;

async function waitUntilReady(
  name: string,
  program: SupervisedProgram,
  probeNode: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<void> {
  let exitReason: string | undefined;
  void program.ended.then(({ status, stderr }) => (exitReason = `it exited with ${status}: ${stderr}`));
  let cause: unknown;
  for (let waited = 0; waited < READY_TIMEOUT_MS && exitReason === undefined; waited += POLL_INTERVAL_MS) {
    try {
      await probeNode();
      return;
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof LedgerholdError)) throw error;
      cause = error;
    }
    await sleep(POLL_INTERVAL_MS);
  }
  throw new DemoNodeFailed(`${name} does not start: ${exitReason ?? 'no answer'}`, { cause });
}
