import type { RetentionSummary } from '../../core/sets/summary.ts';
import type { StoredObject, Vault } from '../../core/vault.ts';
import { forwardVault } from '../forward.ts';
import { getTombstoneKey, getTombstonesPrefix } from '../layout.ts';

/** With their signatures, the tombstones of this many backups fill less than one page of a listing. */
const LISTED_BEFORE_SUMMARY = 200;

/** Wraps a vault so that one listing says which recent backups have a tombstone. Later ones are not seen. */
export async function withListedTombstones(vault: Vault, node: string, summary?: RetentionSummary): Promise<Vault> {
  const { seq = 0, open = [] } = summary ?? {};
  const first = open.find((each) => each > seq - LISTED_BEFORE_SUMMARY) ?? seq + 1;
  const after = getTombstoneKey(node, first - 1);
  const end = `${getTombstonesPrefix(node)}summaries/`;
  const listed = new Map<string, StoredObject>();
  for await (const object of vault.list(getTombstonesPrefix(node), after)) {
    if (object.key > end) break;
    listed.set(object.key, object);
  }
  const isAbsent = (key: string) => key > after && key < end && key.endsWith('.json') && !listed.has(key);
  return {
    ...forwardVault(vault),
    get: async (key, limit) => (isAbsent(key) ? undefined : vault.get(key, limit)),
    async *list(prefix, from = '', expected) {
      const isListed = prefix === getTombstonesPrefix(node) && from >= after;
      yield* isListed ? [...listed.values()].filter(({ key }) => key > from) : vault.list(prefix, from, expected);
    },
  };
}
