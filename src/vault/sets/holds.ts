import { NodeName, Seq, toInstant } from '../../core/names.ts';
import type { Clock } from '../../core/ports.ts';
import { Hold } from '../../core/sets/hold.ts';
import type { Vault } from '../../core/vault.ts';
import { NotADocument, putDocumentIfAbsent, readDocument } from '../documents.ts';
import { getHoldKey, getHoldsPrefix } from '../layout.ts';
import { findNewestNumber } from '../numbered.ts';

interface HoldRequest {
  readonly node: string;
  readonly seq: number;
  readonly by: string;
  readonly until: Date;
}

/** Protects a set from retention until a date. Resolves to the hold's key. */
export async function placeRetentionHold(
  { node, seq, by, until }: HoldRequest,
  { vault, clock }: { readonly vault: Vault; readonly clock: Clock },
): Promise<string> {
  const [at, end] = [clock.now(), until].map(toInstant);
  const what = { node: NodeName.parse(node), seq: Seq.parse(seq), by, at, until: end };
  const ofNode = { prefix: getHoldsPrefix(node), keyOf: (n: number) => getHoldKey(node, n) };
  for (let n = (await findNewestNumber(vault, ofNode)) + 1; ; n += 1) {
    const hold = Hold.parse({ format: 'ledgerhold/hold/1', n, ...what });
    if ((await putDocumentIfAbsent(vault, getHoldKey(node, n), hold)).won) return getHoldKey(node, n);
  }
}

/** Who holds which set now, by the set's number. Rejects with `NotADocument` if any hold is unreadable. */
export async function readActiveHolds(vault: Vault, node: string, now: Date): Promise<ReadonlyMap<number, string>> {
  const newest = new Map<string, Hold>();
  for await (const { key } of vault.list(getHoldsPrefix(node))) {
    const hold = (await readDocument(vault, key, Hold))?.value;
    if (hold === undefined) continue;
    if (getHoldKey(hold.node, hold.n) !== key) {
      throw new NotADocument(`${key} is hold ${hold.n} of ${hold.node}`, 'Compare it with another copy of the vault.');
    }
    newest.set(`${hold.seq} ${hold.by}`, hold);
  }
  const live = [...newest.values()].filter(({ until }) => Date.parse(until) > now.getTime());
  return new Map(live.map(({ seq, by, until }) => [seq, `${by}, until ${until}`]));
}
