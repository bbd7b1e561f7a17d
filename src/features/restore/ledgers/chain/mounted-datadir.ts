import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ComposeProject } from '../../../../core/restore/compose-call.ts';
import type { Client } from '../../../../protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { isWithin } from '../../../../protocols/ethereum/restore/mounts.ts';
import type { Asker } from '../../deployment/deployment.ts';
import { DEFAULT_ANCIENT_FOLDER } from './ancient-folder.ts';
import {
  adviseMount,
  locateServicePath,
  type ReadHostFile,
  readComposeModel,
  readServiceClient,
  readServiceMounts,
  type ServiceClient,
  type ServiceMounts,
} from './compose-service.ts';

export interface MountQuestion {
  readonly client: Client;
  readonly project: ComposeProject;
  /** Without it, any service that mounts the directory will do. */
  readonly service: string | undefined;
  readonly datadir: string;
  readonly readHostFile?: ReadHostFile;
}

export interface MountProblem {
  readonly text: string;
  readonly remedy: string;
}

/** Why the node's container would not see a restored data directory. Rejects with `DeploymentUnreadable`. */
export async function findMountProblem(ctx: Asker, question: MountQuestion): Promise<MountProblem | undefined> {
  const { client, project, service: name, datadir } = question;
  const model = await readComposeModel(ctx, project, name);
  const service = name === undefined ? undefined : model.services[name];
  const remedyForAny = 'Mount it as the client’s data directory, or name the mounted folder as `restore.datadir`.';

  if (service === undefined) {
    for (const each of Object.values(model.services))
      if (mountsFolder(await readServiceMounts(ctx, model, each), datadir)) return undefined;
    return { text: `no service of the compose files mounts ${datadir}`, remedy: remedyForAny };
  }

  const volumes = await readServiceMounts(ctx, model, service);
  const { datadir: inContainer, values } =
    readServiceClient(client, service, volumes.mounts, question.readHostFile) ?? {};
  if (inContainer !== undefined)
    return compareDatadirs(question, volumes, inContainer) ?? findAncientVolume(name, volumes, inContainer, values);

  if (mountsFolder(volumes, datadir)) return undefined;
  return { text: `the service ${name} does not mount ${datadir}`, remedy: remedyForAny };
}

const mountsFolder = ({ mounts }: ServiceMounts, folder: string): boolean =>
  Object.values(mounts).some((source) => isWithin(resolveLinks(source), resolveLinks(folder)));

/** Also for a path whose end does not exist yet. */
const resolveLinks = (path: string): string =>
  existsSync(path) ? realpathSync(path) : join(resolveLinks(dirname(path)), basename(path));

function compareDatadirs(
  { client, service, datadir }: MountQuestion,
  volumes: ServiceMounts,
  inContainer: string,
): MountProblem | undefined {
  const start = `the service ${service} keeps its data in ${inContainer}`;
  const mountIt = `Add \`- ${datadir}:${inContainer}\` to its volumes`;

  const onHost = locateServicePath(volumes, inContainer);
  if (onHost === undefined) {
    const named = volumes.unplaced.find(({ source, target }) => source !== undefined && isWithin(target, inContainer));
    if (named === undefined)
      return { text: `${start}, where ${datadir} is not mounted`, remedy: adviseMount(datadir, inContainer) };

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
  values: ServiceClient['values'] | undefined,
): MountProblem | undefined {
  if (values?.has('datadir-ancient') === true || values?.has('eth-databasefreezer') === true) return undefined;

  const folder = join(inContainer, DEFAULT_ANCIENT_FOLDER);
  const targets = [...Object.keys(mounts), ...unplaced.map(({ target }) => target)];
  if (!targets.some((target) => isWithin(folder, target))) return undefined;

  return {
    text: `the service ${service} has another volume for ${folder}, and no option names it`,
    remedy: `Add --datadir.ancient=${folder} to the service’s options and to \`restore.args\`.`,
  };
}
