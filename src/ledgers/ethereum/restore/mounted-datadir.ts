import { readdirSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { tryOrUndefined } from '#core/errors.ts';
import type { ComposeProject } from '#core/restore/compose-call.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Asker } from '#features/restore/deployment/deployment.ts';
import { resolveLinks } from '#io/system/links.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { isWithin, type Mounts } from '#protocols/ethereum/restore/mounts.ts';
import { readOptionValues } from '#protocols/ethereum/restore/referenced-files.ts';
import { DEFAULT_ANCIENT_FOLDER } from './ancient-folder.ts';
import {
  adviseMount,
  getServiceImage,
  locateServicePath,
  readComposeModel,
  readServiceMounts,
  type ServiceMounts,
} from './compose-service.ts';
import { MARK_FILE } from './datadir.ts';
import { readImageDefaults } from './image-defaults.ts';
import { type ReadHostFile, readDeclaredClient, type ServiceClient } from './service-client.ts';

export interface MountQuestion {
  readonly client: Client;
  readonly project: ComposeProject;
  /** Without it, any service that mounts the directory will do. */
  readonly service: string | undefined;
  readonly datadir: string;
  /** The config's `restore.args`. */
  readonly args?: readonly string[] | undefined;
  readonly readHostFile?: ReadHostFile;
  /** The path of the client in the container, if it is known. */
  readonly program?: string | undefined;
}

export interface MountProblem {
  readonly text: string;
  readonly remedy: string;
}

const MOUNT_REMEDY = 'Mount it as the client’s data directory, or name the mounted folder as `restore.datadir`.';

/**
 * Why Docker shows, also while the node is down, that its container would not see a restored data directory. Rejects
 * with `DeploymentUnreadable`.
 */
export async function findMountProblem(ctx: Asker, question: MountQuestion): Promise<MountProblem | undefined> {
  const { client, project, service: name, datadir, args = [], readHostFile } = question;
  const model = await readComposeModel(ctx, project, name);
  const service = name === undefined ? undefined : model.services[name];

  if (name === undefined || service === undefined) {
    for (const each of Object.values(model.services))
      if (findContainerPath((await readServiceMounts(ctx, model, each)).mounts, datadir) !== undefined)
        return undefined;
    return { text: `no service of the compose files mounts ${datadir}`, remedy: MOUNT_REMEDY };
  }

  const volumes = await readServiceMounts(ctx, model, service);
  const image = await readImageDefaults(ctx, getServiceImage(model, name));
  const declared = await readDeclaredClient(client, { service, image, mounts: volumes.mounts, readHostFile });

  const database = findContainerPath(volumes.mounts, join(datadir, getDatabaseFolder(client)));
  const inContainer =
    declared?.datadir ?? findContainerPath(volumes.mounts, datadir) ?? (database && dirname(database));
  if (inContainer === undefined) {
    const hasMissingVolume = volumes.unplaced.some(({ source }) => source !== undefined);
    const create = hasMissingVolume
      ? `If its volume is missing, run \`docker compose create ${name}\`. Otherwise: `
      : '';
    return { text: `the service ${name} does not mount ${datadir}`, remedy: `${create}${MOUNT_REMEDY}` };
  }

  const values = new Map([...readOptionValues(client, { args, environment: {} }), ...(declared?.values ?? [])]);
  return compareDatadirs(question, volumes, inContainer) ?? findAncientVolume(name, volumes, inContainer, values);
}

/** Where a container sees a folder of this machine, by the innermost mount that has it. */
function findContainerPath(mounts: Mounts, folder: string): string | undefined {
  const real = resolveLinks(folder);
  const [innermost] = Object.entries(mounts)
    .map(([target, source]) => ({ target, source: resolveLinks(source) }))
    .filter(({ source }) => isWithin(source, real))
    .toSorted((one, other) => other.source.length - one.source.length);

  return innermost && join(innermost.target, relative(innermost.source, real));
}

/** The folder of the data directory that has the blocks. */
const getDatabaseFolder = (client: Client): string => CLIENT_COMMANDS[client].database[0]?.split('/')[0] ?? '';

/**
 * The data directory on this machine of a service that mounts only parts of it, as Alastria's node does. Undefined if the
 * folder around the database has anything else, because a recovery needs all of that folder.
 */
export function locateSplitDatadir(client: Client, volumes: ServiceMounts, inContainer: string): string | undefined {
  const name = getDatabaseFolder(client);
  const database = locateServicePath(volumes, join(inContainer, name));
  if (database === undefined || basename(database) !== name) return undefined;

  const folder = dirname(database);
  const isPart = (entry: string) =>
    ['lost+found', MARK_FILE, ...CLIENT_COMMANDS[client].database].includes(entry) ||
    locateServicePath(volumes, join(inContainer, entry)) === join(folder, entry);
  return tryOrUndefined(() => readdirSync(folder))?.every(isPart) === true ? folder : undefined;
}

/** Without this file, Besu refuses its database, or opens it in an older format. */
const BESU_METADATA = 'DATABASE_METADATA.json';

/** Why a client that keeps its data in `inContainer` would not find it in the config's directory. */
export function compareDatadirs(
  { client, service = 'SERVICE', datadir, program }: Pick<MountQuestion, 'client' | 'service' | 'datadir' | 'program'>,
  volumes: ServiceMounts,
  inContainer: string,
): MountProblem | undefined {
  const start = `the service ${service} keeps its data in ${inContainer}`;
  const mountIt = `Add \`- ${datadir}:${inContainer}\` to its volumes`;

  const mountsPart = (name: string): boolean => {
    const source = locateServicePath(volumes, join(inContainer, name));
    return source !== undefined && resolveLinks(source) === resolveLinks(join(datadir, name));
  };

  const onHost = locateServicePath(volumes, inContainer);
  if (onHost === undefined && mountsPart(getDatabaseFolder(client))) {
    if (client !== 'besu' || mountsPart(BESU_METADATA)) return undefined;

    const source = join(datadir, BESU_METADATA);
    const target = join(inContainer, BESU_METADATA);
    const copy = `docker compose cp ${service}:${quoteShellArg(target)} ${quoteShellArg(source)}`;
    return {
      text: `${start}, and mounts the database without ${BESU_METADATA}, which tells Besu its format`,
      remedy: `Add \`- ${source}:${target}\` to its volumes. If the node is not lost, first run \`${copy}\`. If the container has no such file, write {"version":N} into ${source}, where N is the version that Besu logs as "Existing database detected".`,
    };
  }
  if (onHost === undefined) {
    const named = volumes.unplaced.find(({ source, target }) => source !== undefined && isWithin(target, inContainer));
    if (named === undefined)
      return {
        text: `${start}, where ${datadir} is not mounted`,
        remedy: adviseMount({ service, datadir, inContainer, program }),
      };

    return {
      text: `${start}, on the volume ${named.source}, which has no folder on this machine`,
      remedy: `Create the volume with \`docker compose create ${service}\`. Or: ${mountIt}, in place of that one.`,
    };
  }

  if (resolveLinks(onHost) !== resolveLinks(datadir))
    return {
      text: `${start}, which is ${onHost} on this machine, and not ${datadir}`,
      remedy: `Restore into ${onHost}. Or: ${mountIt}, in place of that one.`,
    };

  // Another volume may lie over the database.
  const database = CLIENT_COMMANDS[client].database[0] ?? '';
  if (locateServicePath(volumes, join(inContainer, database)) === join(onHost, database)) return undefined;
  return { text: `${start}, but has another volume for ${database}`, remedy: 'Remove that volume from the service.' };
}

/** Unless an option names such a volume, the import writes the old blocks into the folder that the volume hides. */
function findAncientVolume(
  service: string | undefined,
  { mounts, unplaced }: ServiceMounts,
  inContainer: string,
  values: ServiceClient['values'],
): MountProblem | undefined {
  if (values.has('datadir-ancient') || values.has('eth-databasefreezer')) return undefined;

  const folder = join(inContainer, DEFAULT_ANCIENT_FOLDER);
  const targets = [...Object.keys(mounts), ...unplaced.map(({ target }) => target)];
  if (!targets.some((target) => isWithin(folder, target))) return undefined;

  return {
    text: `the service ${service} has another volume for ${folder}, and no option names it`,
    remedy: `Add --datadir.ancient=${folder} to the service’s options and to \`restore.args\`.`,
  };
}
