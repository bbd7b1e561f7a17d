import { basename } from 'node:path';
import type { ClientContainer } from '#core/restore/client-container.ts';
import { isWithin } from './mounts.ts';

/** A container has Ledgerhold's files here. The host's own paths may be taken or closed in the image, as `/root` is. */
const OWN_FOLDER = '/ledgerhold';

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isWritable: boolean;
}

/** Gives these folders and files of the host a place in a container. What lies in another of them needs none. */
export function placeOwnPaths(folders: readonly string[], readOnlyFiles: readonly string[]): Mount[] {
  const isCovered = (path: string) => folders.some((folder) => folder !== path && isWithin(folder, path));

  return [...new Set([...folders, ...readOnlyFiles])]
    .filter((path) => !isCovered(path))
    .map((source, at) => ({
      source,
      target: `${OWN_FOLDER}/${at}/${basename(source)}`,
      isWritable: folders.includes(source),
    }));
}

/** Rewrites the host's path in an argument such as `PATH` or `--option=PATH`. */
export function toContainerWord(own: readonly Mount[], word: string): string {
  const [, option = '', path = ''] = /^(-[\w.-]+=)?(.*)$/s.exec(word) ?? [];
  const mount = own.find(({ source }) => path === source || path.startsWith(`${source}/`));
  return mount === undefined ? word : `${option}${mount.target}${path.slice(mount.source.length)}`;
}

export interface DockerRun extends Pick<ClientContainer, 'image' | 'user' | 'network'> {
  readonly name?: string;
  readonly mounts?: readonly Mount[];
  /** Names only: Docker takes the values from its own environment, so no command line has them. */
  readonly variables?: readonly string[];
  /** Published on the host's loopback address, under the same number. */
  readonly port?: number | undefined;
}

/** Docker reads the option as a line of CSV. */
function formatMount({ source, target, isWritable }: Mount): string {
  const fields = ['type=bind', `source=${source}`, `target=${target}`, ...(isWritable ? [] : ['readonly'])];
  return fields.map((field) => (/[",\n]/.test(field) ? `"${field.replaceAll('"', '""')}"` : field)).join(',');
}

/**
 * Runs a program of the image in place of its entrypoint, which may start a node or change the owner of mounted files.
 * Docker passes signals on to the program, and exits with its status.
 */
export function buildDockerRun(run: DockerRun, [program = '', ...args]: readonly string[]): string[] {
  const { image, name, user, network, port, mounts = [], variables = [] } = run;

  // Under SELinux, a container may open only files with its label, and a new label would lock the node out of its own.
  const argv = ['docker', 'run', '--rm', '--pull=never', '--no-healthcheck', '--security-opt=label=disable'];
  argv.push(`--entrypoint=${program}`);
  if (name !== undefined) argv.push(`--name=${name}`);
  if (user !== undefined) argv.push(`--user=${user}`);
  if (network !== undefined) argv.push(`--network=${network}`);
  if (port !== undefined) argv.push(`--publish=127.0.0.1:${port}:${port}`);
  argv.push(...mounts.map((mount) => `--mount=${formatMount(mount)}`));
  argv.push(...variables.map((variable) => `--env=${variable}`));

  return [...argv, image, ...args];
}
