import * as z from 'zod';
import { Instant, NodeName } from '../../../core/names.ts';
import type { LedgerRecords } from '../../ledger-records.ts';
import { ParticipantIdTaken } from './errors.ts';

/** What a participant may be called: Canton allows no other characters. */
export const PARTICIPANT_NAME = /^[A-Za-z0-9_-]{1,150}$/;

/** A participant's id in its parts: `PAR::<name>::<namespace>`. */
export function partsOf(id: string): { readonly name: string; readonly namespace: string } {
  const [, name = '', namespace = ''] = /^PAR::(.+)::(1220[0-9a-f]{64})$/.exec(id) ?? [];
  return { name, namespace };
}

/**
 * A participant id that was given out for a recovery: `participants/<namespace>/<name>.json`. The network refuses an id that
 * was ever used, so each is given out once, whoever asks and from whichever machine.
 */
const TakenId = z.strictObject({
  format: z.literal('ledgerhold/splice-participant-id/1'),
  node: NodeName,
  /** The new participant. */
  id: z.string(),
  /** Whose identities it gets. */
  from: z.string(),
  /** Set that has these identities; absent if they came from elsewhere. */
  set: z.string().optional(),
  partyHint: z.string(),
  at: Instant,
  by: z.string(),
});
export type TakenId = z.infer<typeof TakenId>;

const folderOf = (namespace: string): string => `participants/${namespace}/`;

/** All ids that were given out in this namespace. */
export async function takenIds(
  records: Pick<LedgerRecords, 'read' | 'names'>,
  namespace: string,
): Promise<readonly TakenId[]> {
  const names = await records.names(folderOf(namespace));
  const read = names.filter((name) => name.endsWith('.json')).map((name) => records.read(name, TakenId));
  return (await Promise.all(read)).filter((taken) => taken !== undefined);
}

interface Wish {
  /** The name that a person wants. Default: the party hint and the date, with a number if needed. */
  readonly name: string | undefined;
  readonly about: Omit<TakenId, 'format' | 'id'>;
  /** Whether the old participant's topology has this name already. */
  readonly isKnown: (name: string) => boolean;
}

/** Takes an id that nobody has had. Rejects with `ParticipantIdTaken` if a person wants one that was used. */
export async function takeId(records: LedgerRecords, { name, about, isKnown }: Wish): Promise<TakenId> {
  const { namespace } = partsOf(about.from);
  const take = async (wanted: string): Promise<TakenId | undefined> => {
    if (isKnown(wanted)) return undefined;
    const id = `PAR::${wanted}::${namespace}`;
    const taken: TakenId = { format: 'ledgerhold/splice-participant-id/1', id, ...about };
    return (await records.put(`${folderOf(namespace)}${wanted}.json`, taken)) ? taken : undefined;
  };
  if (name !== undefined) {
    const taken = await take(name);
    if (taken === undefined) throw new ParticipantIdTaken(name);
    return taken;
  }
  const dated = `${about.partyHint}-${about.at.slice(0, 10).replaceAll('-', '')}`;
  for (let n = 1; ; n += 1) {
    const taken = await take(n === 1 ? dated : `${dated}-${n}`);
    if (taken !== undefined) return taken;
  }
}
