import * as z from 'zod';
import { tryParseJson } from '../parsing/json.ts';

/**
 * Canton's participants exchange hashes of the contracts that they share, one for each period. This is what a participant
 * knows about one counterparty on one synchronizer. Times are the ends of periods, in milliseconds since 1970.
 */
const Counterparty = z.object({
  id: z.string(),
  synchronizer: z.number(),
  lastMatch: z.number().optional(),
  /** The first and the last mismatch after `lastMatch`. */
  mismatch: z.object({ since: z.number(), until: z.number() }).optional(),
});
export type Counterparty = z.infer<typeof Counterparty>;

/** With `unread`, the table is missing or has changed, and `counterparties` proves nothing. */
export const Commitments = z.object({ counterparties: z.array(Counterparty), unread: z.string().optional() });
export type Commitments = z.infer<typeof Commitments>;

export const toUnreadCommitments = (unread: string): Commitments => ({ counterparties: [], unread });

const Mismatch = Counterparty.pick({ id: true, synchronizer: true }).extend({
  ...Counterparty.shape.mismatch.unwrap().shape,
  /** The last reading that had no later match. */
  seenAt: z.number(),
});
export type Mismatch = z.infer<typeof Mismatch>;

/** The mismatches that have not ended. Each backup records them, because Canton prunes old periods. */
const OpenMismatches = z.object({ open: z.array(Mismatch), unread: z.string().optional() });
export type OpenMismatches = z.infer<typeof OpenMismatches>;

export const COMMITMENTS_NOTE = 'commitments';

/** The only role whose database has commitments. */
export const COMMITTING_ROLE = 'participant';

/** Shorter mismatches are normal during upgrades and party replication. */
const LASTING_MS = 2 * 3_600_000;

const getKey = ({ id, synchronizer }: Counterparty): string => `${synchronizer} ${id}`;

/** Adds a reading to what was known. Only a later match ends a mismatch. The oldest comes first. */
export function updateMismatches(
  earlier: readonly Mismatch[],
  { counterparties, unread }: Commitments,
  now: Date,
): OpenMismatches {
  if (unread !== undefined) return { open: [...earlier], unread };
  const seenAt = now.getTime();
  const open = new Map(earlier.map((each) => [getKey(each), { ...each, seenAt }]));
  for (const counterparty of counterparties) {
    const { id, synchronizer, lastMatch = 0, mismatch } = counterparty;
    const key = getKey(counterparty);
    if (lastMatch >= (open.get(key)?.until ?? 0)) open.delete(key);
    if (mismatch === undefined) continue;
    const { since, until } = open.get(key) ?? mismatch;
    open.set(key, {
      id,
      synchronizer,
      since: Math.min(since, mismatch.since),
      until: Math.max(until, mismatch.until),
      seenAt,
    });
  }
  const current = [...open.values()].filter((each) => !hasMovedOn(each, counterparties));
  return { open: current.sort((a, b) => a.since - b.since) };
}

const MOVED_AFTER_MS = 86_400_000;

/** After a move to a new synchronizer, the old one has no further period, so a match on the new one ends the mismatch. */
const hasMovedOn = ({ id, until }: Mismatch, counterparties: readonly Counterparty[]): boolean =>
  counterparties.some((each) => each.id === id && (each.lastMatch ?? 0) >= until + MOVED_AFTER_MS);

export const isLasting = ({ since, seenAt }: Mismatch): boolean => seenAt - since >= LASTING_MS;

/** Only by the whole id, since anybody can take a name. Canton's console shows it with and without `PAR::`. */
export const isMuted = ({ id }: Mismatch, muted: readonly string[]): boolean =>
  muted.includes(id) || muted.includes(`PAR::${id}`);

/** About 20 kB. On AWS, notes pass through a state machine, whose limit is 256 kB. */
const MAX_NOTED = 100;

export const buildCommitmentsNote = ({ open, unread }: OpenMismatches): Record<string, string> => ({
  [COMMITMENTS_NOTE]: JSON.stringify({ open: open.slice(0, MAX_NOTED), unread }),
});

export const parseCommitmentsNote = (
  facts: Readonly<Record<string, string>>,
  component: string,
): OpenMismatches | undefined =>
  OpenMismatches.safeParse(tryParseJson(facts[`${component}.${COMMITMENTS_NOTE}`] ?? '')).data;

/** How a node's counterparties have answered since its restart after a recovery. */
export const CounterpartyCounts = z.object({
  since: z.string(),
  agree: z.number(),
  disagree: z.number(),
  unanswered: z.number(),
});
export type CounterpartyCounts = z.infer<typeof CounterpartyCounts>;

/** Earlier periods came with the backup, and say nothing about the restored node. */
export function countCounterparties(counterparties: readonly Counterparty[], restart: Date): CounterpartyCounts {
  const isLater = (time = 0) => time > restart.getTime();
  const counts = { since: restart.toISOString(), agree: 0, disagree: 0, unanswered: 0 };
  for (const rows of Map.groupBy(counterparties, ({ id }) => id).values()) {
    if (rows.some(({ mismatch }) => isLater(mismatch?.until))) counts.disagree += 1;
    else if (rows.some(({ lastMatch }) => isLater(lastMatch))) counts.agree += 1;
    else counts.unanswered += 1;
  }
  return counts;
}

export const describeCounterpartyCounts = ({ agree, disagree, unanswered }: CounterpartyCounts): string =>
  `counterparties since the recovery: ${agree} agree, ${disagree} disagree, ${unanswered} have not answered`;
