import type { RetentionSummary } from '../../core/sets/summary.ts';
import type { Vault } from '../../core/vault.ts';
import { forwardVault } from '../forward.ts';
import { getTombstoneKey, getTombstonesPrefix } from '../layout.ts';

/** With their signatures, the tombstones of this many backups fill less than one page of a listing. */
const LISTED_BEFORE_SUMMARY = 200;

/** Wraps a vault so that one listing answers for each recent backup that has no tombstone. Later ones are not seen. */
export async function withListedTombstones(vault: Vault, node: string, summary?: RetentionSummary): Promise<Vault> {
  const { seq = 0, open = [] } = summary ?? {};
  const first = open.find((each) => each > seq - LISTED_BEFORE_SUMMARY) ?? seq + 1;
  const after = getTombstoneKey(node, first - 1);
  const end = `${getTombstonesPrefix(node)}summaries/`;
  const listed = new Set<string>();
  for await (const { key } of vault.list(getTombstonesPrefix(node), after)) {
    if (key > end) break;
    listed.add(key);
  }
  const isAbsent = (key: string) => key > after && key < end && key.endsWith('.json') && !listed.has(key);
  return { ...forwardVault(vault), get: async (key, limit) => (isAbsent(key) ? undefined : vault.get(key, limit)) };
}
