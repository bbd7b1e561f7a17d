import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { ClientContainer } from '#core/restore/client-container.ts';
import { type ProgramEnd, runProgram } from '#io/process/program.ts';
import { findKillSignal } from '#io/process/resources.ts';
import { type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import type { ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { isClientVariable } from '#protocols/ethereum/restore/client-options.ts';
import { buildDockerRun, type Mount, placeOwnPaths, toContainerWord } from '#protocols/ethereum/restore/docker-run.ts';
import type { Mounts } from '#protocols/ethereum/restore/mounts.ts';
import { ClientFailed, ClientMissing, OwnerUnreachable } from './errors.ts';
import { readImageDefaults } from './image-defaults.ts';
import { listNodeMounts } from './node-mounts.ts';

// The client's container runs as this process's user, so that both can work in the same folders. The data directory is
// mounted, never copied, and goes to the node's user afterwards.

/** Makes the paths on the host absolute. */
export function resolveContainer(
  container: ClientContainer | undefined,
  resolvePath: (path: string) => string,
): ClientContainer | undefined {
  if (container === undefined) return undefined;

  const mounts = Object.entries(container.mounts ?? {}).map(([target, source]) => [target, resolvePath(source)]);
  return { ...container, mounts: Object.fromEntries(mounts) };
}

/** Undefined for a client on the host. */
export const getMounts = ({ container }: Pick<ClientPaths, 'container'>): Mounts | undefined =>
  container && (container.mounts ?? {});

/** A busy daemon needs many seconds to start a container. */
const TIMEOUT_SECONDS = 60;

const runDocker = (argv: readonly string[], environment: NodeJS.ProcessEnv) =>
  runProgram({ argv, environment }, { timeoutSeconds: TIMEOUT_SECONDS });

/** Never pulls. Rejects with `ClientMissing`, or with `ClientFailed` if Docker does not answer. */
export async function assertImagePresent(
  { image, service }: ClientContainer,
  environment: NodeJS.ProcessEnv,
): Promise<void> {
  const { status, stderr } = await runDocker(['docker', 'image', 'inspect', '--format={{.Id}}', image], environment);
  if (status === 0) return;

  if (status === 127) throw new ClientMissing('program docker', `Install Docker, which runs the client from ${image}.`);
  if (/no such image|image not known/i.test(stderr))
    throw new ClientMissing(`image ${image}`, adviseGettingImage(image, service));
  throw new ClientFailed(`Docker cannot be asked for the image ${image}`, stderr.trim());
}

/** Compose names an image that it builds PROJECT-SERVICE, unless the service gives it a name. */
function adviseGettingImage(image: string, service: string | undefined): string {
  const pull = `\`docker pull ${image}\``;
  if (service === undefined) return `Run ${pull}.`;

  const build = `\`docker compose build ${service}\` in the project’s folder`;
  if (image.endsWith(`-${service}`) && !/[/:]/.test(image)) return `Run ${build}.`;
  return `If the Compose project builds the image, run ${build}. Otherwise run ${pull}.`;
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

const getOwnUser = (): Owner => ({ uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 });

/** The user that the client runs as, by the config and the image. Rejects with `ClientFailed` or `DeploymentUnreadable`. */
export async function askContainerUser(
  { image, user }: ClientContainer,
  environment: NodeJS.ProcessEnv,
): Promise<Owner> {
  const [, uid, gid] = /^(\d+):(\d+)$/.exec(user ?? '') ?? [];
  if (uid !== undefined) return { uid: Number(uid), gid: Number(gid) };

  const first = await askImageUser(image, user, environment);
  if (first.uid !== 0) return first;

  // Besu's official image starts as root, and its entrypoint changes to this user.
  const defaults = await readImageDefaults({ childEnv: environment, signal: AbortSignal.any([]) }, image);
  const later = defaults.environment['BESU_USER_NAME'];
  return later === undefined ? first : askImageUser(image, later, environment);
}

/** Only the image knows its default user, and the numbers behind a name. */
async function askImageUser(image: string, user: string | undefined, environment: NodeJS.ProcessEnv): Promise<Owner> {
  const { stdout, stderr } = await runDocker(buildDockerRun({ image, user }, ['id']), environment);
  const [, askedUid, askedGid] = /uid=(\d+).*?gid=(\d+)/.exec(stdout.toString()) ?? [];
  if (askedUid !== undefined) return { uid: Number(askedUid), gid: Number(askedGid) };

  throw new ClientFailed(
    `the user of ${image} is unknown, so write \`restore.container.user\` as UID:GID`,
    stderr.trim(),
  );
}

/**
 * The user to whom the restored files must be given. Undefined if nothing is to be done: the client runs on the host, or
 * this process is not root, and the node can open its files. Rejects with `OwnerUnreachable` or `ClientFailed`.
 */
export async function findContainerOwner(
  container: ClientContainer | undefined,
  environment: NodeJS.ProcessEnv,
): Promise<Owner | undefined> {
  if (container === undefined) return undefined;

  const owner = await askContainerUser(container, environment);
  const { uid } = getOwnUser();
  if (uid === 0) return owner;
  if (owner.uid === 0 || owner.uid === uid) return undefined;

  throw new OwnerUnreachable(owner.uid);
}

/** The part of a `ChainClient` that decides what its container gets. */
interface ContainedClient {
  readonly client: Client;
  readonly places: ClientPaths;
  readonly work: string;
  readonly ancientFolder?: string | undefined;
  readonly environment: NodeJS.ProcessEnv;
  readonly isTest?: boolean;
}

function listOwnMounts({ places, work, ancientFolder }: ContainedClient): Mount[] {
  const folders = [places.datadir, work, ...(ancientFolder === undefined ? [] : [ancientFolder])];
  return placeOwnPaths(folders, [places.genesis].filter(existsSync));
}

/** The path under which the client sees a file of its data directory or work folder. */
export const toClientPath = (chain: ContainedClient, path: string): string =>
  chain.places.container === undefined ? path : toContainerWord(listOwnMounts(chain), path);

/** A port that Docker publishes leads to the container's interface, not to its loopback address. */
export const hasOwnNetwork = ({ container }: Pick<ClientPaths, 'container'>): boolean =>
  container !== undefined && container.network !== 'host';

/** From here on, a status is Docker's own, or says that the container was killed. */
const FIRST_DOCKER_STATUS = 125;

/** Starts a command of the client, whose paths are the host's. `port`: it answers there. */
export function startContainer(
  container: ClientContainer,
  chain: ContainedClient,
  { argv, port }: { readonly argv: readonly string[]; readonly port?: number | undefined },
  onLine: (line: string) => void,
): SupervisedProgram {
  const { client, environment } = chain;
  const { uid, gid } = getOwnUser();
  const name = `ledgerhold-${randomBytes(6).toString('hex')}`;
  const own = listOwnMounts(chain);

  const run = {
    ...container,
    name,
    user: `${uid}:${gid}`,
    mounts: [...listNodeMounts(container.mounts ?? {}, chain.isTest !== true), ...own],
    variables: Object.keys(environment).filter((variable) => isClientVariable(client, variable)),
    port: hasOwnNetwork(chain.places) ? port : undefined,
  };
  const words = argv.map((word) => toContainerWord(own, word));
  const program = startSupervisedProgram(buildDockerRun(run, words), environment, onLine);

  const finish = async (end: ProgramEnd): Promise<ProgramEnd> => {
    if (end.status !== null && end.status < FIRST_DOCKER_STATUS) return end;

    // A container outlives a `docker run` that was killed.
    await runDocker(['docker', 'rm', '--force', '--volumes', name], environment);
    // Like a program that cannot start, this says nothing about the blocks.
    return findKillSignal(end) === undefined ? { ...end, status: 127 } : end;
  };
  const ended = program.ended.then(finish);

  return {
    ended,
    stop: async () => {
      await program.stop();
      await ended;
    },
  };
}
