import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import type { Client } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { isWithin, toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import { KEY_OPTIONS, listReferencedFiles } from '#protocols/ethereum/restore/referenced-files.ts';
import { getMounts } from './container.ts';

export interface NodeSetup {
  readonly client: Client;
  readonly places: Pick<ClientPaths, 'args' | 'container' | 'datadir'>;
  readonly environment: NodeJS.ProcessEnv;
  /** The text of the client's config file, if it is known. */
  readonly configText: string | undefined;
  /** More files on this machine, which the running node was seen to use. */
  readonly seen?: readonly string[];
  /** Gets an absolute path. */
  readonly isBackedUp: (path: string) => boolean;
  readonly isKeyKeptElsewhere: boolean;
}

/** The files on this machine that the node reads and no backup has. The files of an image do not count. */
export function listUnsavedFiles(setup: NodeSetup): string[] {
  const { client, places, environment, configText, isBackedUp, isKeyKeptElsewhere, seen = [] } = setup;

  const paths = listReferencedFiles(client, { args: places.args, environment }, configText)
    .filter(({ option }) => !(isKeyKeptElsewhere && KEY_OPTIONS.includes(option)))
    .map(({ path, isInDatadir }) => (isInDatadir ? locateInDatadir(places, path) : toHostPath(getMounts(places), path)))
    .filter((path) => path !== undefined);

  const unnamed = CLIENT_COMMANDS[client].unnamedFiles
    .flatMap((name) => locateInDatadir(places, name) ?? [])
    .filter((path) => existsSync(path));

  return [...new Set([...paths, ...unnamed, ...seen])].filter((path) => !isBackedUp(resolve(path)));
}

/** A container may have another mount at that place of its data directory. */
function locateInDatadir(places: NodeSetup['places'], path: string): string | undefined {
  const mounts = getMounts(places);
  const [outer] = Object.entries(mounts ?? {})
    .filter(([, source]) => isWithin(source, places.datadir))
    .toSorted(([, one], [, other]) => other.length - one.length);
  if (outer === undefined) return join(places.datadir, path);

  const [target, source] = outer;
  return toHostPath(mounts, join(target, relative(source, places.datadir), path));
}

export const describeUnsavedFiles = (paths: readonly string[]): string =>
  `the node reads files that no backup has: ${paths.join(', ')}`;
