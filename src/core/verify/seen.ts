import * as z from 'zod';
import { Instant, NetworkName, NodeName, Seq, Sha256 } from '../names.ts';
import { createNote, createUnknownFinding, createViolation, type Finding } from './proof.ts';

/** One manifest: its number and digest. */
export const Seal = z.strictObject({ seq: Seq, sha256: Sha256 });
export type Seal = z.infer<typeof Seal>;

/** The two kinds of logs of manifests: a node's sets, or a chain's history. */
const Kind = z.enum(['chain', 'sets']);

/** The known manifests of one log, in ascending order. Empty if none could be verified. */
export interface SeenLog {
  readonly kind: z.infer<typeof Kind>;
  readonly node: string;
  readonly seals: readonly Seal[];
}

/** Number of manifests to remember for each log. With four runs a day, that is 25 days. */
export const SEALS_REMEMBERED = 100;

const isContiguous = (seals: readonly Seal[]): boolean => seals.every(({ seq }, n) => seq === (seals[0]?.seq ?? 0) + n);
const getLogName = ({ kind, node }: { readonly kind: string; readonly node: string }): string => `${kind}/${node}`;

/** The manifests that a reader saw when it last verified the vault. Specified in `spec/formats/seen-v1.md`. */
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
        seals: z.array(Seal).min(1).max(SEALS_REMEMBERED).refine(isContiguous, 'its numbers have a gap'),
      }),
    )
    .refine((chains) => new Set(chains.map(getLogName)).size === chains.length, 'a chain is listed twice'),
});
export type Seen = z.infer<typeof Seen>;

const getLatestManifestRef = ({ seals }: Pick<SeenLog, 'seals'>): Seal | undefined => seals.at(-1);
const findMatchingLog = <T extends Pick<SeenLog, 'kind' | 'node'>>(
  logs: readonly T[],
  wantedLog: Pick<SeenLog, 'kind' | 'node'>,
) => logs.find((each) => getLogName(each) === getLogName(wantedLog));

/** Converts the vault's manifest logs into the record that the next verification compares with. */
export const buildSeenRecord = (network: NetworkName, localLogs: readonly SeenLog[], verifiedAt: Instant): Seen =>
  Seen.parse({
    format: 'ledgerhold/seen/1',
    network,
    chains: localLogs.map(({ kind, node, seals }) => ({
      kind,
      node,
      seals: seals.slice(-SEALS_REMEMBERED),
      seenAt: verifiedAt,
    })),
  });

/** Merges two records, keeping the newer manifests of each log, so that a lagging copy cannot set it back. */
export function mergeSeenRecords(previousRecord: Seen | undefined, currentRecord: Seen): Seen {
  const merged = new Map((previousRecord?.chains ?? []).map((chain) => [getLogName(chain), chain]));
  for (const chain of currentRecord.chains) {
    const before = merged.get(getLogName(chain));
    if (before === undefined || (getLatestManifestRef(before)?.seq ?? 0) <= (getLatestManifestRef(chain)?.seq ?? 0))
      merged.set(getLogName(chain), chain);
  }
  const chains = [...merged].sort(([one], [other]) => (one < other ? -1 : 1)).map(([, chain]) => chain);
  return { ...currentRecord, chains };
}

/** Verifies that the vault still has, unchanged, every manifest that the previous verification saw. */
export function verifyNoRollbackOrFork(
  seen: Seen,
  network: string | undefined,
  localLogs: readonly SeenLog[],
): Finding[] {
  const other = verifyNoFork(seen, network, localLogs);
  if (other.some(({ code }) => code === 'NETWORK_CHANGED')) return other;
  return [...other, ...seen.chains.flatMap((before) => findRollback(before, findMatchingLog(localLogs, before)))];
}

/** Like `verifyNoRollbackOrFork`, but allows the vault to have fewer manifests. */
export function verifyNoFork(seen: Seen, network: string | undefined, localLogs: readonly SeenLog[]): Finding[] {
  if (network !== undefined && network !== seen.network) {
    const text = `network ${seen.network} was seen here before, but now it is ${network}: this is another vault, or another file of seen manifests`;
    return [createViolation('NETWORK_CHANGED', 'format.json', text)];
  }
  return seen.chains.flatMap((before) =>
    findFork(before, findMatchingLog(localLogs, before), `when it was seen at ${before.seenAt}`),
  );
}

function findRollback(previouslySeenLog: Seen['chains'][number], local: SeenLog | undefined): Finding[] {
  const last = getLatestManifestRef(previouslySeenLog);
  const now = local && getLatestManifestRef(local);
  if (last === undefined || (now?.seq ?? 0) >= last.seq) return [];
  const ends = now === undefined ? 'it has none' : `it ends with ${now.seq}`;
  const text = `${previouslySeenLog.node} ended with manifest ${last.seq} (${last.sha256}) at ${previouslySeenLog.seenAt}, but now ${ends}`;
  return [createViolation('HISTORY_ROLLED_BACK', `${getLogName(previouslySeenLog)}/manifests/`, text)];
}

/**
 * Compares the chain histories of another vault with ours. Two different manifests with the same number are a fork. If
 * one copy is only behind, that is a note. Sets are not compared, because members do not have them.
 */
export function compareManifestLogs(
  remoteLocation: string,
  remoteLogs: readonly SeenLog[],
  localLogs: readonly SeenLog[],
): Finding[] {
  const isChainLog = ({ kind }: SeenLog): boolean => kind === 'chain';
  const missing = localLogs.filter((local) => isChainLog(local) && findMatchingLog(remoteLogs, local) === undefined);
  return [
    ...remoteLogs
      .filter(isChainLog)
      .flatMap((remoteLog) => compareManifestLog(remoteLocation, remoteLog, findMatchingLog(localLogs, remoteLog))),
    ...missing.flatMap((local) =>
      createLagNoteIfBehind(local.node, getLatestManifestRef(local)?.seq ?? 0, remoteLocation, 0),
    ),
  ];
}

function compareManifestLog(remoteLocation: string, remoteLog: SeenLog, local: SeenLog | undefined): Finding[] {
  const fork = findFork(remoteLog, local, `at ${remoteLocation}`);
  const localSeq = (local && getLatestManifestRef(local)?.seq) ?? 0;
  const remoteSeq = getLatestManifestRef(remoteLog)?.seq;
  const first = remoteLog.seals[0]?.seq;
  if (fork.length > 0 || first === undefined || remoteSeq === undefined) return fork;
  if (local === undefined || localSeq >= first)
    return createLagNoteIfBehind(remoteLog.node, localSeq, remoteLocation, remoteSeq);
  const text = `${remoteLocation} knows manifests ${first} to ${remoteSeq} of ${remoteLog.node}, but this vault ends with ${localSeq}: compare again when it has caught up`;
  return [createUnknownFinding('COMPARISON_OUT_OF_REACH', `${getLogName(remoteLog)}/manifests/`, text)];
}

function findFork(remoteLog: SeenLog, local: SeenLog | undefined, remoteDescription: string): Finding[] {
  const known = new Map(local?.seals.map(({ seq, sha256 }) => [seq, sha256]));
  const differs = remoteLog.seals.find(({ seq, sha256 }) => known.has(seq) && known.get(seq) !== sha256);
  if (differs === undefined) return [];
  const { seq, sha256 } = differs;
  const text = `manifest ${seq} of ${remoteLog.node} is ${known.get(seq)} here, but ${sha256} ${remoteDescription}`;
  return [createViolation('HISTORY_FORKED', `${getLogName(remoteLog)}/manifests/`, text)];
}

function createLagNoteIfBehind(node: string, localSeq: number, remoteLocation: string, remoteSeq: number): Finding[] {
  if (localSeq === remoteSeq) return [];
  const text = `${node} ends with manifest ${localSeq} here, but with ${remoteSeq} at ${remoteLocation}: ${localSeq < remoteSeq ? 'this vault' : 'that one'} is behind`;
  return [createNote('HISTORY_LAGS', `chain/${node}/manifests/`, text)];
}
