import { readOrElse } from '#core/errors.ts';
import { type KeyAccess, truncateText } from '#core/reports/report.ts';
import { formatSetRanges } from '#core/rotation/format-set-ranges.ts';
import { listEncryptingKmsKeys } from '#core/rotation/node-keys.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getRecipients } from '#core/sets/recipients.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { NODE_FILES, readIdentityLog } from '../chain/identity.ts';
import { readNodeFileAccess } from '../chain/node-file-access.ts';
import { listKeptRows, type ReportedNode, type ReportFacts } from './backups.ts';

type Opener = Pick<KeyAccess, 'kind' | 'key'>;

const UNNAMED: Opener = { kind: 'unnamed', key: null };

function listOpeners(manifest: Manifest): Opener[] {
  const recipients = getRecipients(manifest)?.split(' ') ?? [];
  const openers: Opener[] = [
    ...recipients.map((key) => ({ kind: 'recipient', key }) as const),
    ...listEncryptingKmsKeys(manifest.facts).map((key) => ({ kind: 'kms', key }) as const),
  ];
  return openers.length > 0 ? openers : [UNNAMED];
}

/** A backup, or one version of a chain's node file. */
interface Opened {
  readonly id: string;
  readonly openers: readonly Opener[];
  readonly isNewest: boolean;
}

export interface AccessList {
  readonly access: KeyAccess[];
  /** What the list leaves out. */
  readonly limits: string[];
}

/** For each node and key, what the key opens in the first vault. */
export async function listKeyAccess(facts: ReportFacts): Promise<AccessList> {
  const lists = await mapConcurrent(facts.nodes, async (node) =>
    node.isChain ? listAccessOfChain(facts, node.node) : listAccessOfBackups(node),
  );
  return { access: lists.flatMap(({ access }) => access), limits: lists.flatMap(({ limits }) => limits) };
}

function listAccessOfBackups(reported: ReportedNode): AccessList {
  const { node, inventory } = reported;
  const rows = listKeptRows(reported);
  const backups = rows.map((row) => ({
    id: row.stored.id,
    openers: listOpeners(row.manifest),
    isNewest: row === rows.at(-1),
  }));

  const limit = `Which keys open the backups of ${node} is unknown: a record cannot be read.`;
  return { access: groupByKey(node, backups), limits: inventory === undefined ? [limit] : [] };
}

function listAccessOfChain({ vault, trust, publicKeys }: ReportFacts, node: string): Promise<AccessList> {
  const describeLimit = (why: string) => truncateText(`Which keys open some node files of ${node} is unknown: ${why}.`);

  const list = async (): Promise<AccessList> => {
    const { records, unreadable } = await readIdentityLog(vault, NODE_FILES, node, publicKeys);
    const known = records.length === 0 ? [] : await readNodeFileAccess(vault, trust, node);
    const newestMacs = new Map(records.map(({ path, mac }) => [path, mac]));

    const files = records.map(({ version, path, mac }): Opened => {
      const { kind, keys = [] } = known.find((each) => each.mac === mac) ?? {};
      const openers = kind === undefined ? [UNNAMED] : keys.map((key) => ({ kind, key }));
      return { id: `node-files/${version}`, openers, isNewest: newestMacs.get(path) === mac };
    });
    return {
      access: groupByKey(node, files).map((row) => ({ ...row, of: 'node-files' })),
      limits: unreadable.length === 0 ? [] : [describeLimit('a record cannot be read')],
    };
  };

  return readOrElse(list, ({ message }) => ({ access: [], limits: [describeLimit(message)] }));
}

function groupByKey(node: string, all: readonly Opened[]): KeyAccess[] {
  const pairs = all.flatMap((opened) => opened.openers.map((opener) => ({ opener, opened })));

  return [...Map.groupBy(pairs, ({ opener }) => opener.key).values()].flatMap((group) => {
    const newest = group.at(-1);
    if (newest === undefined) return [];

    return {
      ...newest.opener,
      node,
      count: group.length,
      backups: formatSetRanges(group.map(({ opened }) => opened.id)).toWellFormed(),
      opensNewest: group.some(({ opened }) => opened.isNewest),
    };
  });
}
