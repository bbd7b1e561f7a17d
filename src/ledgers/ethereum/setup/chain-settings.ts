import { existsSync, globSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { readOrElse, tryRead } from '#core/errors.ts';
import type { ClientContainer } from '#core/restore/client-container.ts';
import type { ComposeProject } from '#core/restore/compose-call.ts';
import type { DiscoveryContext } from '#features/setup/discover/discovery.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { deriveNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import {
  adviseMount,
  type ComposeModel,
  type ComposeService,
  getServiceImage,
  locateServicePath,
  readServiceMounts,
  type ServiceMounts,
  type UnmountedData,
} from '../restore/compose-service.ts';
import { type ImageDefaults, readImageDefaults } from '../restore/image-defaults.ts';
import { compareDatadirs, locateSplitDatadir } from '../restore/mounted-datadir.ts';
import {
  coversPath,
  describeLeftOut,
  findMountedFiles,
  isNumberedKeyName,
  KEY_NAMES,
  LEFT_OUT_REMEDY,
  mergeWithMounted,
} from '../restore/mounted-files.ts';
import { readRunningClient } from '../restore/running-service.ts';
import { readDeclaredClient, type ServiceClient, tryReadHostFile } from '../restore/service-client.ts';
import { locateServiceFiles, mayExist, type ServiceFiles } from '../restore/service-files.ts';
import { selectServiceArgs } from './service-args.ts';

/** The own node, as its RPC API shows it. */
export interface AnsweringNode {
  readonly client: Client;
  readonly url: URL;
  /** Undefined if it does not tell. */
  readonly id: string | undefined;
}

export interface FoundService {
  readonly project: ComposeProject;
  readonly model: ComposeModel;
  readonly name: string;
  readonly service: ComposeService;
}

/** The keys of the config's `restore`. One that was not seen is undefined. */
export interface ServiceSettings {
  readonly restore: {
    readonly container: ClientContainer;
    readonly binary: string | undefined;
    readonly datadir: string | undefined;
    readonly keyFile: string | undefined;
    readonly files: readonly string[] | undefined;
  };
  readonly args: readonly string[] | undefined;
  /** The file that the client reads at each start. */
  readonly genesis: { readonly path: string; readonly text: string } | undefined;
}

/** Takes the settings from the client's process, or else from what Docker shows. Warns of each key that it cannot fill. */
export async function describeService(
  ctx: DiscoveryContext,
  node: AnsweringNode,
  found: FoundService,
): Promise<ServiceSettings> {
  const { client } = node;
  const { project, model, name, service } = found;
  const warn = (message: string): undefined => {
    ctx.report({ type: 'warning', message });
  };

  const image = getServiceImage(model, name);
  const volumes = await readServiceMounts(ctx, model, service);
  const defaults = await readOrElse(
    () => readImageDefaults(ctx, image),
    (failure) => warn(`The image ${image} was not read: ${failure.message}.`),
  );

  const read = await tryRead(() => readRunningClient(ctx, client, project, name));
  const running = read.failure === undefined ? read.value : undefined;
  const seen =
    running ?? (defaults && (await readDeclaredClient(client, { service, image: defaults, mounts: volumes.mounts })));
  const unseen = describeUnseen(seen, read.failure);
  if (unseen !== undefined) warn(unseen);

  const user = running?.user ?? service.user;
  const datadir =
    seen?.datadir &&
    locateDatadir(client, found, volumes, { inContainer: seen.datadir, program: running?.program }, warn);
  const named = seen && locateServiceFiles(client, seen, volumes);
  const keyFile = named?.keyFile ?? findMountedKey(node, volumes);
  const files = addMountedFiles(ctx, client, volumes, { datadir, keyFile, files: named?.files ?? [] });
  return {
    restore: {
      container: { image, service: name, ...(user !== undefined && { user }), mounts: volumes.mounts },
      binary: chooseBinary(client, running?.program, defaults),
      datadir,
      keyFile,
      files: files.length > 0 ? files : undefined,
    },
    args: seen && chooseArgs(client, seen, volumes, warn),
    genesis: seen && (await readGenesis(seen, volumes)),
  };
}

/** Adds what only a start script reads to the files that options name. */
function addMountedFiles(
  ctx: DiscoveryContext,
  client: Client,
  { mounts }: ServiceMounts,
  { datadir, keyFile, files }: ServiceFiles & { readonly datadir: string | undefined },
): string[] {
  const unnamed = datadir === undefined ? [] : CLIENT_COMMANDS[client].unnamedFiles.map((name) => join(datadir, name));
  const isBackedUp = (path: string) => [keyFile ?? [], files, unnamed].flat().some((each) => coversPath(each, path));

  const { configFolder = ctx.resolvePath('.') } = ctx;
  const mounted = findMountedFiles({ client, mounts, datadir, configFolder, keyFile, isBackedUp });
  if (mounted.leftOut.length > 0)
    ctx.report({ type: 'warning', message: `${describeLeftOut(mounted)}. ${LEFT_OUT_REMEDY}` });

  return mergeWithMounted(files, mounted);
}

/** Names the keys to fill in. `failure`: why the process was not seen. */
function describeUnseen(seen: ServiceClient | undefined, failure: Error | undefined): string | undefined {
  const keys = [];
  if (seen?.datadir === undefined) keys.push('`restore.datadir` (its data directory on this machine)');
  if (seen === undefined || seen.unread !== undefined)
    keys.push('`restore.args` (its storage options)', '`restore.files` (the files that its options name)');
  if (failure !== undefined) keys.push('`restore.container.user` (the UID:GID of its process)');
  if (keys.length === 0) return undefined;

  const cause = failure?.message ?? seen?.unread ?? 'its options name no data directory';
  return `Not all settings of the node were seen, because ${cause}. Fill in ${keys.join(', ')}.`;
}

/** Undefined if the image's PATH leads to the program, so that the config also suits an image of another version. */
function chooseBinary(
  client: Client,
  program: string | undefined,
  image: ImageDefaults | undefined,
): string | undefined {
  const onPath = image?.environment['PATH']
    ?.split(':')
    .map((folder) => posix.join(folder, CLIENT_COMMANDS[client].program));
  return program !== undefined && onPath?.includes(program) === true ? undefined : program;
}

function locateDatadir(
  client: Client,
  { project, name }: FoundService,
  volumes: ServiceMounts,
  { inContainer, program }: Pick<UnmountedData, 'inContainer' | 'program'>,
  warn: (message: string) => void,
): string {
  const mounted = locateServicePath(volumes, inContainer);
  if (mounted !== undefined) return mounted;

  const split = locateSplitDatadir(client, volumes, inContainer);
  if (split !== undefined) {
    const problem = compareDatadirs({ client, service: name, datadir: split }, volumes, inContainer);
    if (problem !== undefined) warn(`A recovery would fail, because ${problem.text}. ${problem.remedy}`);
    return split;
  }

  const advised = join(project.dir, `${name}-data`);
  warn(
    `The service ${name} keeps its data in ${inContainer}, which is no folder of this machine. A recovery needs one. ${adviseMount({ service: name, datadir: advised, inContainer, program })}`,
  );
  return advised;
}

/** A mounted file that gives the node's id is its key, wherever a start script copies it. */
function findMountedKey({ client, id }: AnsweringNode, { mounts }: ServiceMounts): string | undefined {
  if (id === undefined) return undefined;

  const sources = Object.values(mounts);
  const usualNames = ['', CLIENT_COMMANDS[client].nodeKey, ...KEY_NAMES];

  // The keys of several nodes have numbers, or a folder each.
  const listAmongOthers = (cwd: string): string[] => [
    ...globSync('*', { cwd }).filter(isNumberedKeyName),
    ...globSync(`*/{${KEY_NAMES.join()}}`, { cwd }),
  ];
  const paths = [
    ...sources.flatMap((source) => usualNames.map((name) => join(source, name))),
    ...sources.flatMap((source) => listAmongOthers(source).map((name) => join(source, name))),
  ];
  return paths.filter(isSmallFile).find((path) => deriveNodeId(tryReadHostFile(path) ?? '', id) === id);
}

/** A mount may also be a socket, a pipe or a large file. */
function isSmallFile(path: string): boolean {
  const stats = existsSync(path) ? statSync(path) : undefined;
  return stats?.isFile() === true && stats.size < 1024;
}

function chooseArgs(
  client: Client,
  seen: ServiceClient,
  volumes: ServiceMounts,
  warn: (message: string) => void,
): readonly string[] {
  const isMounted = (path: string): boolean => {
    const onHost = locateServicePath(volumes, path);
    return onHost !== undefined && mayExist(onHost);
  };

  const { args, withheld } = selectServiceArgs(client, seen, isMounted);
  if (withheld.length > 0)
    warn(
      `The config lacks the node’s ${withheld.join(', ')}, whose values may be secret. If an import needs one, add it to \`restore.args\`.`,
    );
  return args;
}

async function readGenesis(
  { values, resolve, readFile }: ServiceClient,
  volumes: ServiceMounts,
): Promise<ServiceSettings['genesis']> {
  const named = values.get('genesis-file');
  if (named === undefined) return undefined;

  const text = await readFile(resolve(named));
  if (text === undefined) return undefined;

  // The file itself may be the config's genesis.json, and `init` replaces no file with other bytes.
  const onHost = locateServicePath(volumes, resolve(named));
  return { path: onHost ?? named, text: (onHost && tryReadHostFile(onHost)) ?? `${text}\n` };
}
