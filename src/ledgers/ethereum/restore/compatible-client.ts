import { readGenesisJson } from '#features/verify/genesis.ts';
import { runProgram } from '#io/process/program.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { describeBesuIncompatibility } from '#protocols/ethereum/restore/besu-versions.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { buildDockerRun } from '#protocols/ethereum/restore/docker-run.ts';
import {
  describeGethIncompatibility,
  isProofOfStakeOnlyGeth,
  LAST_PRE_POS_GETH,
  needsPreMergeGeth,
} from '#protocols/ethereum/restore/geth-versions.ts';
import { requireClientBinary, summarizeErrorOutput } from './client.ts';
import { assertImagePresent } from './container.ts';
import { ClientFailed, ClientMissing, ClientTooNew } from './errors.ts';

/** Java needs half a minute on a busy machine. */
const VERSION_TIMEOUT_MS = 60_000;

export interface InstalledClient {
  /** The program's path. */
  readonly binary: string;
  /** Such as 1.17.8. Undefined if it prints none. */
  readonly version: string | undefined;
}

/** Starts the program once, for its version. Rejects with `ClientMissing`, or with `ClientFailed` and its own words. */
export async function askClient(
  client: Client,
  { binary: program, container }: Pick<ClientPaths, 'binary' | 'container'>,
  given: NodeJS.ProcessEnv,
): Promise<InstalledClient> {
  if (container !== undefined) await assertImagePresent(container, given);
  const binary = container === undefined ? await requireClientBinary(program, given) : program;

  const {
    version: [argument, number],
    environment,
  } = CLIENT_COMMANDS[client];
  const argv = [binary, argument];
  const command = {
    argv: container === undefined ? argv : buildDockerRun({ image: container.image }, argv),
    environment: { ...environment, ...given },
  };
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the version is then unknown, and the import runs the same program
  const end = await runProgram(command, { signal: AbortSignal.timeout(VERSION_TIMEOUT_MS) }).catch(() => undefined);
  const stdout = end?.stdout.toString() ?? '';
  if (end === undefined || end.status === 0) return { binary, version: number.exec(stdout)?.[1] };
  throw new ClientFailed(
    `${binary}${container === undefined ? '' : ` in ${container.image}`} does not start`,
    summarizeErrorOutput({ ...end, stderr: `${stdout}\n${end.stderr}` }),
  );
}

/** For a plan, which may be made on another machine than the client's. `problem`: it is there, but does not start. */
export const askClientIfInstalled = (
  ...args: Parameters<typeof askClient>
): Promise<{ readonly version?: string | undefined; readonly problem?: string }> =>
  askClient(...args).catch((error: unknown) => {
    if (error instanceof ClientFailed) return { problem: error.message };
    if (error instanceof ClientMissing) return {};
    throw error;
  });

/** Says why the installed client cannot, or may not, import a chain with this genesis. */
export function describeIncompatibility(
  client: Client,
  genesis: unknown,
  installed: InstalledClient,
): string | undefined {
  if (client === 'besu') return describeBesuIncompatibility(genesis, installed);
  return client === 'geth' ? describeGethIncompatibility(genesis, installed) : undefined;
}

/** Rejects like `askClient`, or with `ClientTooNew` if the client does not support the chain. */
export async function requireCompatibleClientBinary(
  client: Client,
  places: Pick<ClientPaths, 'binary' | 'container' | 'genesis'>,
  environment: NodeJS.ProcessEnv,
): Promise<InstalledClient> {
  const installed = await askClient(client, places, environment);
  await assertClientSupports(client, installed, () => readGenesisJson(places.genesis));
  return installed;
}

/** Rejects with `ClientTooNew` if the client does not support the chain. Reads the genesis only if that depends on it. */
export async function assertClientSupports(
  client: Client,
  { binary, version }: InstalledClient,
  readGenesis: () => Promise<unknown>,
): Promise<void> {
  const mayBeTooNew = client === 'geth' && version !== undefined && isProofOfStakeOnlyGeth(version);
  if (mayBeTooNew && needsPreMergeGeth(await readGenesis())) throw new ClientTooNew(binary, version, LAST_PRE_POS_GETH);
}
