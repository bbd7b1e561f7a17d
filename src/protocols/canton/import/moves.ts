import * as z from 'zod';
import type { ParticipantContents } from '../export/contents.ts';
import type { HostedParty } from '../export/selection.ts';
import {
  encodeHostingTransaction,
  encodeSignedTransaction,
  hashTransaction,
  type NewHosting,
} from './hosting-transaction.ts';
import { getNamespace, type PresentTopology, type SynchronizerTopology } from './present-topology.ts';
import { type OwnerSignature, type PublicKey, parsePublicKey, verifySignature } from './signatures.ts';

export const LeftOutReason = z.enum([
  /** The export has left it out, because another participant hosted it too. */
  'other-hosts',
  /** Another participant has hosted it since the export, so it may have spent contracts. */
  'hosted-since',
  /** The new participant does not know its hosting, or not every change of it. */
  'unknown-hosting',
  'not-connected',
  /** The old participant's own party, which only Splice moves. */
  'admin-party',
  /** Scan has not returned its contracts. */
  'no-coins',
]);
export type LeftOutReason = z.infer<typeof LeftOutReason>;

/** The owners that must sign. Each has the keys of one namespace, of which any will do. */
interface Authority {
  readonly threshold: number;
  readonly owners: readonly (readonly PublicKey[])[];
}

/** What happens to a party on one synchronizer. */
export type Move = { readonly party: string; readonly synchronizer: string } & (
  | { readonly state: 'left-out'; readonly reason: LeftOutReason }
  /** `isOwn`: it has the new participant's namespace. Splice hosts such a party with its coins alone. */
  | { readonly state: 'hosted'; readonly isOwn: boolean }
  /** The new participant has the key of its namespace. */
  | { readonly state: 'own'; readonly hosting: NewHosting }
  | { readonly state: 'unsigned'; readonly hosting: NewHosting; readonly authority: Authority }
  | { readonly state: 'signed'; readonly hosting: NewHosting; readonly signed: Buffer }
);

/** Decides for each exported party, from the present topology: Splice may have unhosted it, which changes its serial. */
export function planMoves(exported: ParticipantContents, present: PresentTopology): Move[] {
  const parties = exported.parties.filter(({ leftOut }) => leftOut !== 'not-selected');
  return exported.synchronizers.flatMap(({ synchronizer }) => {
    const topology = present.synchronizers.find((each) => each.synchronizer === synchronizer);
    const participants = { old: exported.participant, next: present.participant };
    return parties
      .filter((party) => isOn(party, synchronizer))
      .map((party) => planMove(party, synchronizer, topology, participants));
  });
}

/** A participant's own party is on all of its synchronizers, but matters only with contracts. */
const isOn = ({ kind, hosting, templates }: HostedParty, synchronizer: string): boolean =>
  kind === 'admin' ? templates.length > 0 : hosting.some((each) => each.synchronizer === synchronizer);

function planMove(
  { party, kind, leftOut, hosting }: HostedParty,
  synchronizer: string,
  topology: SynchronizerTopology | undefined,
  { old, next }: Readonly<Record<'old' | 'next', string>>,
): Move {
  const leaveOut = (reason: LeftOutReason): Move => ({ party, synchronizer, state: 'left-out', reason });
  if (leftOut !== undefined) return leaveOut('other-hosts');
  if (topology === undefined) return leaveOut('not-connected');

  const exported = hosting.find((each) => each.synchronizer === synchronizer);
  const firstSerial = exported?.serial ?? 1;
  const history = [...(topology.hostings.get(party)?.values() ?? [])]
    .filter(({ serial }) => serial >= firstSerial)
    .toSorted((a, b) => a.serial - b.serial);
  const current = history.at(-1);
  const isHosted = current?.isRemoval === false && current.hosts.some(({ participant }) => participant === next);
  const isOwn = getNamespace(party) === getNamespace(next);

  // The new participant counts as another one if it has hosted the party only for a while.
  const hosts = history.flatMap((each) => each.hosts.map(({ participant }) => participant));
  if (hosts.some((host) => host !== old && !(host === next && isHosted))) return leaveOut('hosted-since');
  if (kind === 'admin' && !isHosted) return leaveOut('admin-party');
  if (current === undefined || current.isRemoval || history.length <= current.serial - firstSerial)
    return leaveOut('unknown-hosting');
  if (isHosted) return { party, synchronizer, state: 'hosted', isOwn };

  const move = { party, synchronizer };
  const { serial, threshold, signingKeys } = current;
  const permission = exported?.hosts[0]?.permission ?? 'unknown';
  const { format } = topology;
  const changed = { party, participant: next, permission, serial: serial + 1, threshold, signingKeys, format };
  if (isOwn) return { ...move, state: 'own', hosting: changed };
  return { ...move, state: 'unsigned', hosting: changed, authority: findAuthority(changed, topology) };
}

/** A party's namespace authorizes its hosting. A signing key does so only if it is that namespace's own key. */
function findAuthority({ party, signingKeys }: NewHosting, { delegations, owners }: SynchronizerTopology): Authority {
  const namespace = getNamespace(party);
  const listKeys = (of: string): PublicKey[] => delegations.get(of)?.map(parsePublicKey) ?? [];
  const shared = owners.get(namespace);
  if (shared !== undefined) return { threshold: shared.threshold, owners: shared.namespaces.map(listKeys) };

  const ownKeys = signingKeys?.keys.map((key) => parsePublicKey(Buffer.from(key, 'base64'))) ?? [];
  const keys = [...ownKeys.filter(({ fingerprint }) => fingerprint === namespace), ...listKeys(namespace)];
  return { threshold: 1, owners: [keys] };
}

export const WrongSignature = z.object({
  party: z.string(),
  /** Its file and line. */
  where: z.string(),
  /** `invalid`: no key of the party has signed its present hash. */
  reason: z.enum(['invalid', 'unknown-party']),
});
export type WrongSignature = z.infer<typeof WrongSignature>;

/** Marks the moves as signed for which enough owners have signed. A party that needs no signature may have any. */
export function applySignatures(
  moves: readonly Move[],
  signatures: readonly OwnerSignature[],
): { readonly moves: Move[]; readonly wrong: WrongSignature[] } {
  const byParty = Map.groupBy(signatures, ({ party }) => party);
  const valid = new Set<OwnerSignature>();
  const after = moves.map((move) => signMove(move, byParty.get(move.party) ?? [], valid));

  const known = new Set(moves.map(({ party }) => party));
  const settled = known.difference(new Set(moves.flatMap(({ party, state }) => (state === 'unsigned' ? party : []))));
  const wrong = signatures
    .filter((each) => !valid.has(each) && !settled.has(each.party))
    .map(
      ({ party, where }): WrongSignature => ({ party, where, reason: known.has(party) ? 'invalid' : 'unknown-party' }),
    );
  return { moves: after, wrong };
}

/** Adds the signatures that it verifies to `valid`. */
function signMove(move: Move, signatures: readonly OwnerSignature[], valid: Set<OwnerSignature>): Move {
  if (move.state !== 'unsigned' || signatures.length === 0) return move;

  const { party, synchronizer, hosting, authority } = move;
  const transaction = encodeHostingTransaction(hosting);
  const hash = hashTransaction(transaction);
  const byKey = new Map<string, Buffer>();
  for (const key of authority.owners.flat()) {
    for (const signature of signatures) {
      const encoded = verifySignature(hash, key, signature.bytes);
      if (encoded === undefined) continue;
      byKey.set(key.fingerprint, encoded);
      valid.add(signature);
    }
  }

  const signers = authority.owners.filter((keys) => keys.some(({ fingerprint }) => byKey.has(fingerprint)));
  if (signers.length < authority.threshold) return move;
  const signed = encodeSignedTransaction(transaction, [...byKey.values()]);
  return { party, synchronizer, state: 'signed', hosting, signed };
}

/** One line of JSON for each move that waits for signatures. Empty if none does. */
export function formatHashes(moves: readonly Move[]): string {
  const lines = moves.flatMap((move) => {
    if (move.state !== 'unsigned') return [];

    const { party, synchronizer, hosting, authority } = move;
    const transaction = encodeHostingTransaction(hosting);
    const request = {
      party,
      hash: hashTransaction(transaction),
      keys: [...new Set(authority.owners.flat().map(({ fingerprint }) => fingerprint))],
      threshold: authority.threshold,
      synchronizer,
      participant: hosting.participant,
      transaction: transaction.toString('base64'),
    };
    return `${JSON.stringify(request)}\n`;
  });
  return lines.join('');
}
