import { existsSync, globSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { refuseOptions, UsageError } from '../../shared/usage-error.ts';
import type { NodeFolderKind } from '../ledger.ts';
import { type Discovery, type DiscoveryContext, type DiscoveryRequest, NodeNotFound } from './discovery.ts';

export const hasNodeFolder = (kinds: readonly NodeFolderKind[], folder: string): boolean =>
  globSync(
    kinds.flatMap(({ mark }) => [mark, `*/${mark}`]),
    { cwd: folder },
  ).length > 0;

/** Finds the running node in a folder, or in its only subfolder that has one. `urls` may say where its RPC is. */
export async function discoverFolder(
  ctx: DiscoveryContext,
  kinds: readonly NodeFolderKind[],
  { protocol, via, genesis, tokenUrl, clientId, audience }: DiscoveryRequest,
  { folder: given, urls }: { readonly folder: string; readonly urls: readonly string[] },
): Promise<Discovery> {
  refuseOptions({ via, genesis, tokenUrl, clientId, audience }, 'does not go with a folder');

  const wanted = kinds.filter((kind) => protocol === undefined || kind.protocol === protocol);
  const find = (folder: string) =>
    wanted.filter(({ mark }) => existsSync(join(folder, mark))).map((kind) => ({ kind, folder }));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the lines below refuse a folder without a node
  const below = (await readdir(given).catch(() => [])).flatMap((name) => find(join(given, name)));
  const [found, another] = find(given).length > 0 ? find(given) : below;
  if (found === undefined) {
    const titles = kinds.map(({ title }) => title).join(' or ');
    const examples = kinds.map(({ example }) => example).join(' or ');
    throw new NodeNotFound(
      `${given} has no ${protocol ?? titles} node that this user can see`,
      `Run this as the node’s user, with a folder like ${examples}.`,
    );
  }
  if (another !== undefined)
    throw new NodeNotFound(`${given} has several nodes`, `Name one: ${below.map(({ folder }) => folder).join(', ')}.`);

  const maxUrls = found.kind.takesUrl ? 1 : 0;
  if (urls.length > maxUrls || urls.some((url) => !/^https?:\/\/[^@]+$/.test(url) || !URL.canParse(url))) {
    const hints = kinds
      .filter(({ takesUrl }) => takesUrl)
      .map(({ title }) => `For ${title}, you may add http://HOST:PORT.`);
    throw new UsageError('these addresses do not go with a folder', ['Give one folder.', ...hints].join(' '));
  }

  return found.kind.discover(ctx, found.folder, urls[0]);
}
