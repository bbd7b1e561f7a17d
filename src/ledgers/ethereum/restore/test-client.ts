import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OPTIONS_STEP } from '#core/chain/recovery-time.ts';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import type { ClientContainer } from '#core/restore/client-container.ts';
import type { RunStep } from '#features/restore/shared/drill-steps.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { type ClientOptions, CONFIG_FILE_OPTION, findOptionValue } from '#protocols/ethereum/restore/client-options.ts';
import { toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import { selectTestedOptions, type TestedOptions } from '#protocols/ethereum/restore/test-options.ts';
import type { ChainClient } from './client.ts';
import { getMounts, resolveContainer } from './container.ts';
import { ClientFailed, ImportRefused, OptionsLeftOut, RestoredChainDiffers } from './errors.ts';
import { CONFIG_COPY } from './import-options.ts';
import type { NodeIdentity } from './node-files.ts';

/** The client of a restore test, which may run on the machine of the live node. */
export interface TestedClient extends ClientOptions {
  readonly client: Client;
  /** The test's folder for temporary files. */
  readonly work: string;
  readonly container: ClientContainer | undefined;
  readonly identity: NodeIdentity | undefined;
}

/** The options name the node's files where the live node has them. The test prefers those that it has restored. */
function createLocator({ identity }: TestedClient): (path: string) => string {
  return (path) => {
    const restored = identity?.locate(path);
    return restored !== undefined && existsSync(restored) ? restored : path;
  };
}

/** In a container, the paths stay, and a mount that this machine lacks comes from the restored files. */
export const locateTestedContainer = (tested: TestedClient): ClientContainer | undefined =>
  resolveContainer(tested.container, (source) => (existsSync(source) ? source : createLocator(tested)(source)));

const createOptionLocator = (tested: TestedClient): ((path: string) => string) =>
  tested.container === undefined ? createLocator(tested) : (path) => path;

/** For the checks that come before the node's config file is restored. */
export const selectOptionsWithoutConfig = (tested: TestedClient): ClientOptions =>
  selectTestedOptions(tested.client, tested, { config: undefined, locate: createOptionLocator(tested) });

/** Writes the filtered config file into the test's folder. Rejects with `ClientFailed` if the node's cannot be read. */
async function prepareTestedOptions(tested: TestedClient): Promise<TestedOptions> {
  const { client, work } = tested;
  const locate = createOptionLocator(tested);
  const name = findOptionValue(client, tested, CONFIG_FILE_OPTION[client]);
  if (name === undefined) return selectTestedOptions(client, tested, { config: undefined, locate });

  const file = toHostPath(getMounts(tested), name);
  if (file === undefined)
    throw new ClientFailed(
      `the client’s config file ${name} cannot be read`,
      'it is not in `restore.container.mounts`',
    );

  const text = await readFile(file.startsWith('/') ? createLocator(tested)(file) : file, 'utf8').catch(
    (error: unknown) => {
      throw new ClientFailed(
        `the client’s config file ${name} cannot be read`,
        getErrorCode(error) ?? getErrorMessage(error),
      );
    },
  );
  const copy = join(work, CONFIG_COPY);
  const options = selectTestedOptions(client, tested, { config: { name, text, copy }, locate });

  await mkdir(work, { recursive: true });
  await writeFile(copy, options.configText ?? '', { mode: 0o600 });
  return options;
}

/** Records a step only if an option is unknown, or if the config file cannot be read. Undefined in the second case. */
export async function chooseClientOptions(
  tested: TestedClient,
  runStep: RunStep,
  report: ChainClient['report'],
): Promise<TestedOptions | undefined> {
  const options = await prepareTestedOptions(tested).catch((error: unknown) =>
    runStep<never>(OPTIONS_STEP, () => Promise.reject(error)),
  );
  if (options === undefined || options.unknown.length === 0) return options;

  const text = `left out, because not known to be harmless: ${options.unknown.join(', ')}`;
  report?.({
    type: 'warning',
    message: `the restore test leaves out client options that are not known to be harmless, and therefore stores no state: ${options.unknown.join(', ')}. Remove those that an import does not need.`,
  });
  return runStep(OPTIONS_STEP, async () => ({ value: options, text }));
}

/** A client that lacks one of the node's options may refuse good blocks. A damaged file still fails the test. */
export function excuseClientFailures(runStep: RunStep, unknown: readonly string[]): RunStep {
  if (unknown.length === 0) return runStep;

  const excuse = (error: unknown): never => {
    const isOfClient = [ClientFailed, ImportRefused, RestoredChainDiffers].some((each) => error instanceof each);
    throw isOfClient ? new OptionsLeftOut(getErrorMessage(error), unknown) : error;
  };
  return (name, work, about) => runStep(name, () => work().catch(excuse), about);
}
