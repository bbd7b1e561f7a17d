import { posix } from 'node:path';
import * as z from 'zod';
import { type ComposeProject, formatCompose } from '#core/restore/compose-call.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type Asker, askShell, parseAnswer, requireOutput } from '#features/restore/deployment/deployment.ts';
import { findMountPoint, isWithin, type Mounts, toHostPath } from '#protocols/ethereum/restore/mounts.ts';

// What Compose says about a chain's node. Compose itself resolves variables, anchors, `env_file` and overrides.

/** Compose prints a literal `$` as `$$`. */
const Text = z.string().transform((text) => text.replaceAll('$$', '$'));

const Volume = z.object({
  type: z.string(),
  source: Text.optional(),
  target: Text,
  volume: z.object({ subpath: Text.optional() }).optional(),
});

/** A secret or a config that a service gets as a file. */
const Grant = z.object({ source: z.string(), target: Text.optional() });

/** Without `file`, its content comes from the compose file or from a variable. */
const GrantSources = z.record(z.string(), z.object({ file: Text.optional() })).default({});

const Service = z.object({
  image: z.string().optional(),
  container_name: z.string().optional(),
  entrypoint: z.array(Text).nullish(),
  command: z.array(Text).nullish(),
  environment: z.record(z.string(), Text.nullable()).nullish(),
  user: z.string().optional(),
  working_dir: z.string().optional(),
  network_mode: z.string().optional(),
  ports: z.array(z.object({ published: z.coerce.string().optional() })).default([]),
  volumes: z.array(Volume).default([]),
  secrets: z.array(Grant).default([]),
  configs: z.array(Grant).default([]),
});
export type ComposeService = z.infer<typeof Service>;

const ComposeModel = z.object({
  name: z.string(),
  services: z.record(z.string(), Service),
  volumes: z.record(z.string(), z.object({ name: z.string() })).default({}),
  secrets: GrantSources,
  configs: GrantSources,
});
export type ComposeModel = z.infer<typeof ComposeModel>;

/** Compose names an image that it builds after the project and the service. */
export const getServiceImage = (model: ComposeModel, name: string): string =>
  model.services[name]?.image ?? `${model.name}-${name}`;

/** `service`: one that may belong to a profile. Rejects with `DeploymentUnreadable`. */
export async function readComposeModel(ctx: Asker, project: ComposeProject, service = ''): Promise<ComposeModel> {
  const answer = await askShell(ctx, formatCompose(project, `config --format json ${service}`.trim()), project.dir);
  const output = requireOutput(answer, 'Docker Compose', 'Correct that, or name the node’s compose files as `files`.');

  return parseAnswer('Docker Compose', () => ComposeModel.parse(JSON.parse(output)));
}

export interface ServiceMounts {
  /** Those with a place on this machine. */
  readonly mounts: Mounts;
  /** The others: a volume that Docker has not created yet, an anonymous one, or memory. */
  readonly unplaced: readonly z.infer<typeof Volume>[];
}

export async function readServiceMounts(
  ctx: Asker,
  model: ComposeModel,
  service: ComposeService,
): Promise<ServiceMounts> {
  const mounts: Record<string, string> = {};
  const unplaced = [];

  for (const volume of service.volumes) {
    const source = volume.type === 'bind' ? volume.source : await askVolumeFolder(ctx, model, volume.source);
    if (source === undefined) unplaced.push(volume);
    else mounts[posix.resolve(volume.target)] = posix.join(source, volume.volume?.subpath ?? '');
  }
  return { mounts: { ...mounts, ...listGrantedFiles(model, service) }, unplaced };
}

/** Where a relative target starts. */
const GRANT_FOLDERS = { secrets: '/run/secrets', configs: '/' } as const;

/** Compose mounts the file of a secret or a config like a volume. */
function listGrantedFiles(model: ComposeModel, service: ComposeService): Mounts {
  const files: Record<string, string> = {};

  for (const kind of ['secrets', 'configs'] as const)
    for (const { source, target = source } of service[kind]) {
      const file = model[kind][source]?.file;
      if (file !== undefined) files[posix.resolve(GRANT_FOLDERS[kind], target)] = file;
    }
  return files;
}

export const DOCKER_ACCESS_REMEDY = 'Run this on the node’s machine, as a user who may use Docker.';

const VolumeFolder = z.object({
  Mountpoint: z.string(),
  Options: z.object({ o: z.string().optional(), device: z.string().optional() }).nullish(),
});

async function askVolumeFolder(ctx: Asker, { volumes }: ComposeModel, key = ''): Promise<string | undefined> {
  const name = volumes[key]?.name;
  if (name === undefined) return undefined;

  const answer = await askShell(ctx, `docker volume inspect ${quoteShellArg(name)}`);
  if (!answer.isOk && /no such volume/i.test(answer.error)) return undefined;
  const output = requireOutput(answer, 'Docker', DOCKER_ACCESS_REMEDY);

  const [volume] = parseAnswer('Docker', () => z.array(VolumeFolder).parse(JSON.parse(output)));
  // Docker mounts a device onto the volume's folder only while a container uses it.
  const { o = '', device } = volume?.Options ?? {};
  if (device === undefined) return volume?.Mountpoint;
  return o.split(',').includes('bind') ? device : undefined;
}

/** Where a path of the service is on this machine. Undefined if no volume with a place here has it. */
export function locateServicePath({ mounts, unplaced }: ServiceMounts, path: string): string | undefined {
  const target = findMountPoint([...Object.keys(mounts), ...unplaced.map((volume) => volume.target)], path);
  return target !== undefined && target in mounts ? toHostPath(mounts, path) : undefined;
}

export interface UnmountedData {
  readonly service: string;
  /** The folder of this machine that is to have the data. */
  readonly datadir: string;
  readonly inContainer: string;
  /** The path of the client in the container, if it is known. */
  readonly program: string | undefined;
}

/** The advice for a service that keeps its data where no volume is. */
export function adviseMount({ service, datadir, inContainer, program }: UnmountedData): string {
  // A volume there would hide the program.
  const isImageFolder =
    ['/', '/opt/besu'].includes(inContainer) || (program?.startsWith('/') === true && isWithin(inContainer, program));
  const change = isImageFolder
    ? `Add \`- ${datadir}:/data\` to its volumes, and name /data as the data directory in its options.`
    : `Add \`- ${datadir}:${inContainer}\` to its volumes.`;

  const copy = `docker compose cp ${quoteShellArg(`${service}:${inContainer}/.`)} ${quoteShellArg(datadir)}`;
  return `${change} If the node is not lost, first stop it, copy its data with \`${copy}\`, and give that folder to its user, or it starts from the genesis.`;
}
