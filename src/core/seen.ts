import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from './names.ts';
import { type Finding, violation } from './proof.ts';

/** One manifest: its number and digest. */
export const Seal = z.strictObject({ seq: Seq, sha256: Sha256 });
export type Seal = z.infer<typeof Seal>;

/** The two kinds of logs of manifests: a node's sets, or a chain's history. */
const Kind = z.enum(['chain', 'sets']);

/** The known manifests of one log, in ascending order. Empty if all are in doubt. */
export interface Trail {
  readonly kind: z.infer<typeof Kind>;
  readonly node: string;
  readonly seals: readonly Seal[];
}

/** Number of manifests to remember for each log. With four runs a day, that is 25 days. */
export const SEALS_REMEMBERED = 100;

const follows = (seals: readonly Seal[]): boolean => seals.every(({ seq }, n) => seq === (seals[0]?.seq ?? 0) + n);
const nameOf = ({ kind, node }: { readonly kind: string; readonly node: string }): string => `${kind}/${node}`;

/** The manifests that a reader saw at the last visit. `docs/formats/seen-v1.md` specifies it. */
export const Seen = z.strictObject({
  format: z.literal('ledgerhold/seen/1'),
  network: NetworkName,
  chains: z
    .array(
      z.strictObject({
        kind: Kind,
        node: NodeName,
        seenAt: Instant,
        /** The newest manifests, without a gap. */
        seals: z.array(Seal).min(1).max(SEALS_REMEMBERED).refine(follows, 'its numbers have a gap'),
      }),
    )
    .refine((chains) => new Set(chains.map(nameOf)).size === chains.length, 'one chain is there twice'),
});
export type Seen = z.infer<typeof Seen>;

const headOf = ({ seals }: Pick<Trail, 'seals'>): Seal | undefined => seals.at(-1);
const twinOf = <T extends Pick<Trail, 'kind' | 'node'>>(trails: readonly T[], one: Pick<Trail, 'kind' | 'node'>) =>
  trails.find((each) => nameOf(each) === nameOf(one));

/** Converts `ours` into the form that is kept for the next visit. */
export const seenNow = (network: NetworkName, ours: readonly Trail[], at: Instant): Seen =>
  Seen.parse({
    format: 'ledgerhold/seen/1',
    network,
    chains: ours.map(({ kind, node, seals }) => ({ kind, node, seals: seals.slice(-SEALS_REMEMBERED), seenAt: at })),
  });

/** Keeps the newest manifests for each log, so that a slower copy does not replace newer ones. */
export function furthest(seen: Seen | undefined, now: Seen): Seen {
  const merged = new Map((seen?.chains ?? []).map((chain) => [nameOf(chain), chain]));
  for (const chain of now.chains) {
    const before = merged.get(nameOf(chain));
    if (before === undefined || (headOf(before)?.seq ?? 0) <= (headOf(chain)?.seq ?? 0))
      merged.set(nameOf(chain), chain);
  }
  const chains = [...merged].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, chain]) => chain);
  return { ...now, chains };
}

/** Proves that the vault still has everything that was seen at the last visit, unchanged. */
export function proveVisit(seen: Seen, network: string | undefined, ours: readonly Trail[]): Finding[] {
  const other = proveSame(seen, network, ours);
  if (other.some(({ code }) => code === 'NETWORK_CHANGED')) return other;
  return [...other, ...seen.chains.flatMap((before) => findRollback(before, twinOf(ours, before)))];
}

/** Like `proveVisit`, but allows the vault to have fewer manifests. */
export function proveSame(seen: Seen, network: string | undefined, ours: readonly Trail[]): Finding[] {
  if (network !== undefined && network !== seen.network) {
    const text = `network ${seen.network} was seen here before, but now it is ${network}: this is another vault, or another file of seen manifests`;
    return [violation('NETWORK_CHANGED', 'format.json', text)];
  }
  return seen.chains.flatMap((before) =>
    findFork(before, twinOf(ours, before), `when it was seen at ${before.seenAt}`),
  );
}

function findRollback(before: Seen['chains'][number], own: Trail | undefined): Finding[] {
  const [last, now] = [headOf(before), own && headOf(own)];
  if (last === undefined || (now?.seq ?? 0) >= last.seq) return [];
  const ends = now === undefined ? 'it has none' : `it ends with ${now.seq}`;
  const text = `${before.node} ended with manifest ${last.seq} (${last.sha256}) at ${before.seenAt}, but now ${ends}`;
  return [violation('HISTORY_ROLLED_BACK', `${nameOf(before)}/manifests/`, text)];
}

/**
 * Compares the histories at `where` with ours. Two different manifests with the same number are a fork. If one copy is
 * only behind, that is a note. Sets are not compared, because members do not have them.
 */
export function compareTrails(where: string, theirs: readonly Trail[], ours: readonly Trail[]): Finding[] {
  const histories = ({ kind }: Trail): boolean => kind === 'chain';
  const missing = ours.filter((own) => histories(own) && twinOf(theirs, own) === undefined);
  return [
    ...theirs.filter(histories).flatMap((their) => compareTrail(where, their, twinOf(ours, their))),
    ...missing.flatMap((own) => lag(own.node, headOf(own)?.seq ?? 0, where, 0)),
  ];
}

function compareTrail(where: string, their: Trail, own: Trail | undefined): Finding[] {
  const fork = findFork(their, own, `at ${where}`);
  const [here, there] = [(own && headOf(own)?.seq) ?? 0, headOf(their)?.seq];
  const first = their.seals[0]?.seq;
  if (fork.length > 0 || first === undefined || there === undefined) return fork;
  if (own === undefined || here >= first) return lag(their.node, here, where, there);
  const text = `${where} knows manifests ${first} to ${there} of ${their.node}, but this vault ends with ${here}: compare again when it has caught up`;
  return [{ level: 'unknown', code: 'COMPARISON_OUT_OF_REACH', about: `${nameOf(their)}/manifests/`, text }];
}

function findFork(their: Trail, own: Trail | undefined, where: string): Finding[] {
  const known = new Map(own?.seals.map(({ seq, sha256 }) => [seq, sha256]));
  const differs = their.seals.find(({ seq, sha256 }) => known.has(seq) && known.get(seq) !== sha256);
  if (differs === undefined) return [];
  const { seq, sha256 } = differs;
  const text = `manifest ${seq} of ${their.node} is ${known.get(seq)} here, but ${sha256} ${where}`;
  return [violation('HISTORY_FORKED', `${nameOf(their)}/manifests/`, text)];
}

function lag(node: string, here: number, where: string, there: number): Finding[] {
  if (here === there) return [];
  const text = `${node} ends with manifest ${here} here, but with ${there} at ${where}: ${here < there ? 'this vault' : 'that one'} is behind`;
  return [{ level: 'note', code: 'HISTORY_LAGS', about: `chain/${node}/manifests/`, text }];
}
