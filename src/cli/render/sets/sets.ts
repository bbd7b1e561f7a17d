import { findIdentitiesAbsence } from '../../../core/sets/absent-identities.ts';
import { getSetBytes } from '../../../core/sets/chunks.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';
import type { Signature } from '../../../features/backup/signatures.ts';
import { formatAge, formatBytes, formatTable } from '../../../features/shared/format.ts';
import { isReadable, type StoredSet, type UnreadableSet } from '../../../vault/manifests.ts';
import { identitiesNoun } from './identities.ts';

/** A set in a list for programs. */
export function setBrief({ id, manifest, tombstone }: StoredSet, signature?: Signature): object {
  const { node, seq, slot, fence, reason, sealedAt, verdict, components } = manifest.value;
  return {
    set: id,
    node,
    seq,
    slot,
    fence,
    reason,
    sealedAt,
    verdict: verdict.status,
    state: tombstone === undefined ? 'kept' : 'expired',
    bytes: getSetBytes(manifest.value),
    components: components.map(({ component }) => component),
    manifest: manifest.sha256,
    ...identitiesNoun(manifest.value),
    ...(signature === undefined ? {} : { signature }),
  };
}

/** An unreadable set in a list for programs: it is damaged, or has the format of a newer version. */
export function unreadableBrief({ id, fault }: UnreadableSet): object {
  const [node, seq] = id.split('/');
  return { set: id, node, seq: Number(seq), state: unreadableState(fault), error: fault.message };
}

const unreadableState = ({ kind }: UnreadableSet['fault']) => (kind === 'violation' ? 'damaged' : 'unreadable');

/** The text for a vault without sets. It may have chains. */
export const noSetsText = (url: string, chains: readonly string[]): string[] =>
  chains.length === 0
    ? [`No sets in ${url} yet. Take the first with \`ledgerhold backup\`.`]
    : [`No sets in ${url}. It has the history of ${chains.join(', ')}: \`ledgerhold history\` lists the files.`];

export function setsText(
  sets: readonly (StoredSet | UnreadableSet)[],
  url: string,
  now: Date,
  signatures?: ReadonlyMap<string, Signature>,
): string[] {
  const rows = sets.map((set) =>
    isReadable(set)
      ? [...rowOf(set, now), ...(signatures === undefined ? [] : [signatures.get(set.id) ?? ''])]
      : [set.id, '-', '-', unreadableState(set.fault), '-', '-', ...(signatures === undefined ? [] : ['-'])],
  );
  const noun = sets.length === 1 ? '1 set' : `${sets.length} sets`;
  return [
    ...formatTable([[...HEAD, ...(signatures === undefined ? [] : ['SIGNATURE'])], ...rows]),
    '',
    ...sets.flatMap((set) => (isReadable(set) ? [] : [`${set.id}: ${set.fault.message}. ${set.fault.remedy}`])),
    `${noun} in ${url}. This list is not verified: \`ledgerhold verify\` does that.`,
  ];
}

const rowOf = ({ id, manifest: { value }, tombstone }: StoredSet, now: Date): string[] => [
  id,
  value.slot,
  formatAge(value.sealedAt, now),
  tombstone === undefined ? `${value.verdict.status}${lacks(value)}` : 'expired',
  formatBytes(getSetBytes(value)),
  value.reason,
];

/** The verdict in a few words. `show` has the reasons. */
function lacks(manifest: Manifest): string {
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return '';
  return absence.absent === 'missing' ? ', no identities' : ', identities elsewhere';
}

const HEAD = ['SET', 'SLOT', 'SEALED', 'ATTESTED', 'SIZE', 'REASON'];
