import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import {
  type ClientOptions,
  CONFIG_FILE_OPTION,
  findOptionValue,
  splitJavaOptions,
} from '#protocols/ethereum/restore/client-options.ts';
import { parseConfigFile } from '#protocols/ethereum/restore/config-entries.ts';
import { type Mounts, toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import { readOptionValues } from '#protocols/ethereum/restore/referenced-files.ts';
import type { ComposeService } from './compose-service.ts';
import type { ImageDefaults } from './image-defaults.ts';

/** How the client of a service is started. Its paths are the container's. */
export interface ClientLaunch extends ClientOptions {
  readonly workingFolder: string;
  /** The data directory if no option names one. Undefined if that is not known. */
  readonly defaultDatadir: string | undefined;
  /** Gets an absolute path. Undefined if the file cannot be read. */
  readonly readFile: (path: string) => Promise<string | undefined>;
}

/** The options of a service's client, from all their sources. `args` has those of Besu's `@FILE` too. */
export interface ServiceClient extends ClientOptions, Pick<ClientLaunch, 'readFile'> {
  readonly configText: string | undefined;
  /** Besu's `@FILE`s. */
  readonly argumentFiles: readonly string[];
  /** Says which file with options cannot be read. What the other sources do not set is then not known. */
  readonly unread: string | undefined;
  /** By the options' names. */
  readonly values: ReadonlyMap<string, string>;
  /** Undefined if it is not known. */
  readonly datadir: string | undefined;
  /** Makes a path of the client absolute. */
  readonly resolve: (path: string) => string;
}

export async function describeClient(client: Client, launch: ClientLaunch): Promise<ServiceClient> {
  const { environment, workingFolder, readFile } = launch;
  const home = environment['HOME'];
  const expandHome = (path: string) => (client !== 'besu' && home ? path.replace(/^~(?=\/)/, () => home) : path);
  const resolve = (path: string) => posix.resolve(workingFolder, expandHome(path));

  const { args, argumentFiles, unread: unreadArguments } = await expandArgumentFiles(client, launch);
  const options = { args, environment };

  const configFile = findOptionValue(client, options, CONFIG_FILE_OPTION[client]);
  const configText = configFile === undefined ? undefined : await readFile(resolve(configFile));
  const unread = unreadArguments ?? (configFile && describeUnreadConfig(configFile, configText));
  const values = readOptionValues(client, options, configText);

  const named = client === 'besu' ? values.get('data-path') : (values.get('datadir') ?? values.get('node-datadir'));
  const datadir = named ?? (unread === undefined ? launch.defaultDatadir : undefined);

  return {
    ...options,
    configText,
    argumentFiles,
    unread,
    values,
    datadir: datadir && resolve(datadir),
    resolve,
    readFile,
  };
}

function describeUnreadConfig(file: string, text: string | undefined): string | undefined {
  if (text === undefined) return `the client’s config file ${file} cannot be read`;
  return parseConfigFile(text) === undefined ? `the client’s config file ${file} cannot be read as TOML` : undefined;
}

/** Besu reads more arguments from `@FILE`. */
async function expandArgumentFiles(
  client: Client,
  launch: ClientLaunch,
): Promise<Pick<ServiceClient, 'args' | 'argumentFiles' | 'unread'>> {
  const args: string[] = [];
  const argumentFiles: string[] = [];
  let unread: string | undefined;

  for (const word of launch.args) {
    if (client !== 'besu' || !word.startsWith('@')) {
      args.push(word);
      continue;
    }

    const file = posix.resolve(launch.workingFolder, word.slice(1));
    const text = await launch.readFile(file);
    if (text === undefined) unread = 'a file with the client’s arguments cannot be read';

    argumentFiles.push(file);
    args.push(...splitJavaOptions((text ?? '').replaceAll(/(^|\s)#.*/g, '$1')).map(({ bare }) => bare));
  }
  return { args, argumentFiles, unread };
}

/** Reads a file of this machine. Undefined if it cannot be read. */
export type ReadHostFile = (path: string) => string | undefined;

export const tryReadHostFile: ReadHostFile = (path) => tryOrUndefined(() => readFileSync(path, 'utf8'));

/** The entrypoint of Besu's official image. It passes its arguments on to Besu. */
export const BESU_ENTRYPOINT = 'besu-entry.sh';

export interface DeclaredService {
  readonly service: ComposeService;
  readonly image: ImageDefaults;
  readonly mounts: Mounts;
  readonly readHostFile?: ReadHostFile | undefined;
}

/** What Docker shows without a process. Undefined unless the service starts the client itself: a script may do anything. */
export async function readDeclaredClient(
  client: Client,
  declared: DeclaredService,
): Promise<ServiceClient | undefined> {
  const { service, image, mounts, readHostFile = tryReadHostFile } = declared;

  // A service with its own entrypoint does not get the image's command.
  const command = service.command ?? (service.entrypoint ? [] : image.command);
  const [program = '', ...args] = [...(service.entrypoint ?? image.entrypoint), ...command];
  const name = posix.basename(program);
  if (name !== CLIENT_COMMANDS[client].program && !(client === 'besu' && name === BESU_ENTRYPOINT)) return undefined;

  const environment = { ...image.environment };
  for (const [variable, value] of Object.entries(service.environment ?? {}))
    if (value !== null) environment[variable] = value;

  const readFile = async (path: string) => {
    const onHost = toHostPath(mounts, path);
    return onHost === undefined ? undefined : readHostFile(onHost);
  };
  const workingFolder = service.working_dir ?? image.workingFolder;
  return describeClient(client, { args, environment, workingFolder, defaultDatadir: undefined, readFile });
}
