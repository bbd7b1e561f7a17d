import { type KeyAccess, truncateText } from '../../core/reports/report.ts';
import { formatSetRanges } from '../../core/rotation/format-set-ranges.ts';
import { listEncryptingKmsKeys } from '../../core/rotation/node-keys.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { getRecipients } from '../../core/sets/recipients.ts';
import { listKeptRows, type ReportedNode, type ReportFacts } from './backups.ts';

type Opener = Pick<KeyAccess, 'kind' | 'key'>;

function listOpeners(manifest: Manifest): Opener[] {
  const recipients = getRecipients(manifest)?.split(' ') ?? [];
  const openers: Opener[] = [
    ...recipients.map((key) => ({ kind: 'recipient', key }) as const),
    ...listEncryptingKmsKeys(manifest.facts).map((key) => ({ kind: 'kms', key }) as const),
  ];
  return openers.length > 0 ? openers : [{ kind: 'unnamed', key: null }];
}

/** For each node and key, the kept backups of the first vault that the key opens. */
export function listKeyAccess({ nodes }: ReportFacts): KeyAccess[] {
  return nodes.flatMap(listAccessOfNode);
}

function listAccessOfNode(node: ReportedNode): KeyAccess[] {
  const rows = listKeptRows(node);
  const pairs = rows.flatMap((row) => listOpeners(row.manifest).map((opener) => ({ opener, row })));

  return [...Map.groupBy(pairs, ({ opener }) => opener.key).values()].flatMap((group) => {
    const newest = group.at(-1);
    if (newest === undefined) return [];

    return {
      ...newest.opener,
      node: node.node,
      count: group.length,
      backups: formatSetRanges(group.map(({ row }) => row.stored.id)).toWellFormed(),
      opensNewest: newest.row === rows.at(-1),
    };
  });
}

/** Says which nodes `listKeyAccess` leaves out. */
export function listAccessLimits({ nodes }: ReportFacts): string[] {
  const unread = nodes.filter(({ isChain, inventory }) => !isChain && inventory === undefined).map(({ node }) => node);
  const limits: string[] = [];

  if (unread.length > 0)
    limits.push(
      truncateText(`Which keys open the backups of ${unread.join(', ')} is unknown: a record cannot be read.`),
    );
  if (nodes.some(({ isChain }) => isChain))
    limits.push('The stored keys and files of a chain’s nodes do not name their recipients, so those are not listed.');
  return limits;
}
