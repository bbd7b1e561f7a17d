import { CLIENT_COMMANDS, type ClientPaths } from './client-commands.ts';
import { buildDockerRun, placeOwnPaths, toContainerWord } from './docker-run.ts';
import { isWithin } from './mounts.ts';
import { type ClientShell, formatShellLine } from './restore.ts';

/** Stands for the data directory in a command that a person runs for several nodes. */
export const NODE_DATADIR = 'NODE_DATADIR';

const NODE_OWNER = 'NODE_OWNER';

/**
 * The shell line for a command of the client that takes the data directory from the variable NODE. `files`: the other
 * files that it reads. A container runs as the directory's owner.
 */
export function formatForNode(
  { container }: Pick<ClientPaths, 'container'>,
  argv: readonly string[],
  files: readonly string[],
  shell?: ClientShell,
): string {
  if (container === undefined)
    return formatShellLine(argv, shell).replace(/NODE_DATADIR(\S*)/, (_, below: string) => `"\${NODE:?}${below}"`);

  const own = placeOwnPaths([NODE_DATADIR], files).map((mount) => ({
    ...mount,
    target: mount.target.replace(NODE_DATADIR, 'data'),
  }));

  // Docker must be able to create the mount point of an inner mount.
  const targets = Object.keys(container.mounts ?? {});
  const ofNode = Object.entries(container.mounts ?? {}).map(([target, source]) => ({
    source,
    target,
    isWritable: targets.some((inner) => inner !== target && isWithin(target, inner)),
  }));

  const variables = shell === undefined ? [] : Object.keys(CLIENT_COMMANDS[shell.client].environment);
  const run = { ...container, user: NODE_OWNER, mounts: [...ofNode, ...own], variables };

  const line = formatShellLine(
    buildDockerRun(
      run,
      argv.map((word) => toContainerWord(own, word)),
    ),
    shell,
  );
  return line
    .replace(NODE_OWNER, () => `"$(stat -c %u:%g "\${NODE:?}")"`)
    .replace(NODE_DATADIR, () => `"$(realpath "\${NODE:?}")"`);
}
