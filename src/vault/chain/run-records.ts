import { type BlockRef, type ChainAgreement, ChainRecord } from '#core/chain/chain.ts';
import { StaleFence } from '#core/sets/slot.ts';
import type { Vault } from '#core/vault.ts';
import { type Attempt, getRecordsPrefix, parseBlockRange } from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { readAgreement } from './history.ts';
import { hasChainManifestForSlot } from './newest-history.ts';

/** Reads the end block that this attempt agreed on. Rejects with `StaleFence` if there is none. */
export async function requireAgreement(vault: Vault, attempt: Attempt): Promise<Document<ChainAgreement>> {
  const agreement = await readAgreement(vault, attempt);
  if (agreement !== undefined) return agreement;
  throw new StaleFence(
    `attempt ${attempt.fence} of the backup for ${attempt.slot} of ${attempt.node} has no last block that the validators agreed on`,
    'Start the backup again from the beginning.',
  );
}

/**
 * The records that continue from the agreement's base, in block order, up to the agreed end at most. They come from
 * this slot and from earlier slots that were interrupted. Work continues after the last one. If there are several
 * branches, this is the one that leads to the agreed end, or else the longest.
 */
export async function listUnsealedRecordsContinuingBase(
  vault: Vault,
  agreement: ChainAgreement,
): Promise<Document<ChainRecord>[]> {
  const { base, evidence } = agreement;
  const before = new Map<string, Document<ChainRecord> | undefined>([[formatBlockRef(base), undefined]]);
  let furthest: Document<ChainRecord> | undefined;
  for (const record of await listUncitedRecords(vault, agreement)) {
    const { end } = record.value;
    if (!before.has(formatParentRef(record.value)) || before.has(formatBlockRef(end))) continue;
    before.set(formatBlockRef(end), record);
    if (end.number > (furthest?.value.end.number ?? -1) || end.hash === evidence.end.hash) furthest = record;
  }
  const inOrder: Document<ChainRecord>[] = [];
  for (let last = furthest; last !== undefined; last = before.get(formatParentRef(last.value))) inOrder.unshift(last);
  return inOrder;
}

const formatBlockRef = (end: BlockRef | null): string => (end === null ? 'nothing' : `${end.number} ${end.hash}`);

const formatParentRef = ({ start }: ChainRecord): string =>
  formatBlockRef(start.number === 0 ? null : { number: start.number - 1, hash: start.parentHash });

/** Records after the base that no manifest cites, by their first block. This slot's records come first. */
async function listUncitedRecords(vault: Vault, agreement: ChainAgreement): Promise<Document<ChainRecord>[]> {
  const { node, slot, base, evidence } = agreement;
  const sealed = new Map<string, boolean>([[slot, false]]);
  const found: Document<ChainRecord>[] = [];
  for await (const { key } of vault.list(getRecordsPrefix(node), await findListingStartKey(vault, agreement))) {
    const [start, end = 0] = parseBlockRange(key) ?? [];
    if (start === undefined || start <= (base?.number ?? -1) || end > evidence.end.number) continue;
    const record = await readDocument(vault, key, ChainRecord);
    if (record === undefined) continue;
    const { slot: from } = record.value;
    // Cache by slot whether it has a manifest. If so, its records are cited already, even if orphaned since.
    if (!sealed.has(from)) sealed.set(from, await hasChainManifestForSlot(vault, node, from));
    if (sealed.get(from) === false) found.push(record);
  }
  const rankOwnSlotFirst = ({ value }: Document<ChainRecord>) => (value.slot === slot ? 0 : 1);
  return found.toSorted(
    (a, b) => a.value.start.number - b.value.start.number || rankOwnSlotFirst(a) - rankOwnSlotFirst(b),
  );
}

/** Returns the key to start listing at, to avoid listing a long history: older records precede the base block. */
async function findListingStartKey(vault: Vault, { node, slot, after }: ChainAgreement): Promise<string | undefined> {
  const newest = after === 0 ? undefined : await readSealedManifest(vault, HISTORY, node, after);
  if (newest === undefined || Number.isNaN(Date.parse(newest.value.slot))) return undefined;
  return getRecordsPrefix(node, newest.value.slot < slot ? newest.value.slot : slot);
}
