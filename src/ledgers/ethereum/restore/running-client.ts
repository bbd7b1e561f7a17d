import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LedgerholdError } from '#core/errors.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createJsonRpcClient, type RpcOutcome } from '#io/http/json-rpc.ts';
import type { ProgramEnd } from '#io/process/program.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { CLIENT_COMMANDS, type Isolation } from '#protocols/ethereum/restore/client-commands.ts';
import { type ChainClient, isolatePlaces, startClient, summarizeErrorOutput } from './client.ts';
import { hasOwnNetwork } from './container.ts';
import { ClientFailed } from './errors.ts';

/** Calls a method of the running client. Rejects with `ClientFailed` if the client has ended. */
export type CallClient = (method: string, ...params: readonly unknown[]) => Promise<RpcOutcome>;

/** Time until the first answer. A client on Java needs half a minute. */
const START_TIMEOUT_MS = 180_000;
const PAUSE_MS = 200;

export interface RunningClient {
  readonly call: CallClient;
  /** Waits until the client has saved its data. */
  stop(): Promise<void>;
}

/** Runs the client while `use` works with it. Rejects like `startIsolatedClient`. */
export async function withRunningClient<T>(
  chain: ChainClient,
  mode: Isolation['mode'],
  use: (call: CallClient) => Promise<T>,
): Promise<T> {
  const client = await startIsolatedClient(chain, mode);
  try {
    return await use(client.call);
  } finally {
    await client.stop();
  }
}

/** Starts the client without contact to other nodes, and waits until it answers. Rejects with `ClientFailed`. */
export async function startIsolatedClient(chain: ChainClient, mode: Isolation['mode']): Promise<RunningClient> {
  const [port = 0, spare = 0] = await reserveFreePorts(2);
  const { serve, isolation } = CLIENT_COMMANDS[chain.client];
  const config = join(chain.work, 'isolated.toml');
  if (isolation !== undefined) await writeFile(config, isolation);
  const host = hasOwnNetwork(chain.places) ? '0.0.0.0' : '127.0.0.1';
  const argv = serve(isolatePlaces(chain), { host, rpc: port, spare, config, work: chain.work, mode });
  const program = startClient({ argv, port }, chain);
  let end: ProgramEnd | undefined;
  void program.ended.then((ended) => (end = ended));
  const origin = `http://127.0.0.1:${port}`;
  const http = createGuardedHttp({ origins: [origin] }, { keepAlive: mode === 'import' });
  const rpc = createJsonRpcClient({ name: 'the restored node', url: origin, http });
  const call: CallClient = async (method, ...params) => {
    const batch = await rpc([{ method, params }], chain.signal).catch(async (error: unknown) => {
      chain.signal?.throwIfAborted();
      // Waits after a failed call: if the client has crashed, its connection breaks before its exit is reported.
      await sleep(PAUSE_MS);
      throw end === undefined
        ? error
        : new ClientFailed('the client ended instead of answering', summarizeErrorOutput(end));
    });
    const outcome = batch.kind === 'answers' ? batch.outcomes[0] : undefined;
    if (outcome === undefined) throw new ClientFailed(`the client does not answer ${method}`, '');
    return outcome;
  };
  try {
    await waitUntilReady(call, () => end !== undefined);
    return { call, stop: () => program.stop() };
  } catch (error) {
    await program.stop();
    throw error;
  }
}

/** Polls until the client answers. The loop needs no sleep, because a failed `call` already waits `PAUSE_MS`. */
async function waitUntilReady(call: CallClient, hasEnded: () => boolean): Promise<void> {
  let last = 'no answer';
  for (let waited = 0; waited < START_TIMEOUT_MS; waited += PAUSE_MS) {
    try {
      await call('web3_clientVersion');
      return;
    } catch (error) {
      if (hasEnded() || !(error instanceof LedgerholdError) || error.kind !== 'external') throw error;
      last = error.message;
    }
  }
  throw new ClientFailed(`the client did not answer within ${START_TIMEOUT_MS / 1000} s`, last);
}
