import * as z from 'zod';
import { Instant, NodeName } from '#core/names.ts';
import type { LedgerRecords } from '#protocols/contracts/ledger-records.ts';
import { ParticipantIdTaken } from './errors.ts';

/** A valid participant name. Canton allows no other characters. */
export const PARTICIPANT_NAME = /^[A-Za-z0-9_-]{1,150}$/;

/** Splits an id of the form `PAR::<name>::<namespace>`. Both parts are empty if it does not match. */
export function parseParticipantId(id: string): { readonly name: string; readonly namespace: string } {
  const [, name = '', namespace = ''] = /^PAR::(.+)::(1220[0-9a-f]{64})$/.exec(id) ?? [];
  return { name, namespace };
}

/**
 * A participant id reserved for a recovery, stored as `participants/<namespace>/<name>.json`. The network rejects an id
 * that was ever used, so each is reserved only once, across all operators and machines.
 */
const ReservedId = z.strictObject({
  format: z.literal('ledgerhold/splice-participant-id/1'),
  node: NodeName,
  /** Id of the new participant that the recovery creates. */
  id: z.string(),
  /** The old participant, whose identities the new participant gets. */
  from: z.string(),
  /** Set that has these identities; absent if they came from elsewhere. */
  set: z.string().optional(),
  partyHint: z.string(),
  at: Instant,
  by: z.string(),
});
export type ReservedId = z.infer<typeof ReservedId>;

const getNamespacePrefix = (namespace: string): string => `participants/${namespace}/`;

export async function listReservedIds(
  records: Pick<LedgerRecords, 'read' | 'listNames'>,
  namespace: string,
): Promise<readonly ReservedId[]> {
  const names = await records.listNames(getNamespacePrefix(namespace));
  const read = names.filter((name) => name.endsWith('.json')).map((name) => records.read(name, ReservedId));
  return (await Promise.all(read)).filter((reserved) => reserved !== undefined);
}

interface ReserveOptions {
  /** The name that the operator asked for. Default: the party hint and the date, with a number if needed. */
  readonly name: string | undefined;
  readonly about: Omit<ReservedId, 'format' | 'id'>;
  /** Whether the old participant's topology has this name already. */
  readonly isKnown: (name: string) => boolean;
  /** Rejects if the recovery could not go on with this name, which then stays unused. */
  readonly assertUsable: (name: string) => Promise<unknown>;
}

/** Reserves an unused id in the vault. Rejects with `ParticipantIdTaken` if the requested name was used before. */
export async function reserveParticipantId(
  records: LedgerRecords,
  { name, about, isKnown, assertUsable }: ReserveOptions,
): Promise<ReservedId> {
  const { namespace } = parseParticipantId(about.from);
  const tryReserveParticipantName = async (candidateName: string): Promise<ReservedId | undefined> => {
    if (isKnown(candidateName)) return undefined;
    const record = `${getNamespacePrefix(namespace)}${candidateName}.json`;
    try {
      await assertUsable(candidateName);
    } catch (error) {
      // If the name is already reserved, that earlier recovery may be why the name is unusable.
      if ((await records.read(record, ReservedId)) === undefined) throw error;
      return undefined;
    }
    const id = `PAR::${candidateName}::${namespace}`;
    const reserved: ReservedId = { format: 'ledgerhold/splice-participant-id/1', id, ...about };
    return (await records.put(record, reserved)) ? reserved : undefined;
  };
  if (name !== undefined) {
    const reserved = await tryReserveParticipantName(name);
    if (reserved === undefined) throw new ParticipantIdTaken(name);
    return reserved;
  }
  const dated = `${about.partyHint}-${about.at.slice(0, 10).replaceAll('-', '')}`;
  for (let n = 1; ; n += 1) {
    const reserved = await tryReserveParticipantName(n === 1 ? dated : `${dated}-${n}`);
    if (reserved !== undefined) return reserved;
  }
}
