import { existsSync } from 'node:fs';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import { loadHooksOfAll } from '../../shared/ledger-table.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { Addresses } from '../ledger.ts';
import type { Discovery, DiscoveryContext, DiscoveryRequest } from './discovery.ts';
import { discoverFolder, hasNodeFolder } from './folder.ts';

/** Describes the nodes at the addresses of the request, whichever ledger they belong to. */
export async function discoverNodes(ctx: DiscoveryContext, request: DiscoveryRequest): Promise<Discovery> {
  const { folder, urls } = parseAddresses(ctx, request.addresses);
  const ledgers = await loadHooksOfAll(ctx.ledgers, 'setup');
  const folderKinds = ledgers.flatMap(({ nodeFolder }) => nodeFolder ?? []);

  if (folder === undefined || !hasNodeFolder(folderKinds, folder)) {
    for (const ledger of ledgers) {
      const discovery = await ledger.discover?.(ctx, request, { folder, urls });
      if (discovery !== undefined) return discovery;
    }
  }
  if (folder !== undefined) return discoverFolder(ctx, folderKinds, request, { folder, urls });

  const remedy = 'Write a database like postgres://USER@HOST:5432, and a node like http://HOST:8545 or ./FOLDER.';
  throw new UsageError('an address does not begin with postgres://, http:// or https://', remedy);
}

export const unquote = (typed: string): string => typed.trim().replace(/^["'`‘“](.*)["'`’”]$/s, '$1');

function parseAddresses({ resolvePath }: DiscoveryContext, typed: readonly string[]): Addresses {
  const cleaned = typed
    .map(unquote)
    .map((each) => each.replace(/^(?:jdbc:)?(\w+:)/i, (_, scheme: string) => scheme.toLowerCase()));
  const getKey = (each: string) => (each.startsWith('http') && normalizeServerUrl(each)) || each;
  const addresses = [...new Map(cleaned.map((each) => [getKey(each), each])).values()];

  const folder = addresses.find((each) => /^[~./]/.test(each) || (each !== '' && existsSync(resolvePath(each))));
  return { folder: folder && resolvePath(folder), urls: addresses.filter((each) => each !== folder) };
}
