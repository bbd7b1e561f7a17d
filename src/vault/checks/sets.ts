import { explainUnchecked, getIfChecked, isCheckedElsewhere, listFaults } from '#core/restore/faults.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { listNotStarted } from '#core/sets/generations.ts';
import { getStateTime } from '#core/sets/ledger-time.ts';
import type { ObservedCapture } from '#core/sets/probed.ts';
import { isInFuture } from '#core/time/future.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { listUncopiedComponents } from '../copies/usable-copy.ts';
import { findNewestSetSeq } from '../logs/manifests.ts';
import { type Backup, type Catalogue, openCatalogue } from '../sets/catalogue.ts';
import { compareWithConfig } from '../sets/config-facts.ts';
import { listKeptSeqs } from '../sets/kept.ts';
import { type SetStatus, verifySetWithoutReadingArtifacts } from '../sets/status.ts';
import type { CheckedNode, InspectorPorts, Rejection, UsableBackup } from './ports.ts';

/** Limits the search for a usable backup, because each costs about ten requests. */
const MAX_SETS_SEARCHED = 25;

/** A kept set, checked without regard to other nodes. */
export interface JudgedSet {
  readonly id: string;
  readonly status: SetStatus;
  readonly rejection: Rejection | undefined;
  /** Why it is not known whether its data exists, or is that of its source. */
  readonly doubt: string | undefined;
  /** Another machine settles that doubt. */
  readonly isCheckedElsewhere: boolean;
}

/** A node's kept sets, newest first. Each is checked when it is first asked for, and only once. */
export interface Candidates extends AsyncIterable<JudgedSet> {
  read(seq: number): Promise<JudgedSet>;
  readRestoreLog(): Promise<RestoreEntry[]>;
}

export function openCandidates(node: CheckedNode, ports: InspectorPorts): Candidates {
  const { vault } = ports;
  const { name } = node;
  const catalogue = openCatalogue(name, {
    ...ports,
    readEvidence: () => ports.readEvidence(node),
    listUncopied: (manifest) => listUncopiedComponents(vault, manifest, ports.movedTo),
  });
  const read = memoize(async (seq: number) => judgeSet(node, await readBackup(node, seq, catalogue, ports), ports));
  const findHead = memoizeFirstCall(() => findNewestSetSeq(vault, name));
  const listKept = memoizeFirstCall(() => listKeptSeqs(vault, name));
  return {
    read,
    readRestoreLog: catalogue.readRestoreLog,
    async *[Symbol.asyncIterator]() {
      const head = await findHead();
      if (head === 0) return;
      // The newest set usually is the answer, so the others are listed only after it.
      const newest = await read(head);
      if (!newest.status.expired) yield newest;
      const older = (await listKept()).filter((seq) => seq < head);
      for (const seq of older.slice(1 - MAX_SETS_SEARCHED).toReversed()) yield await read(seq);
    },
  };
}

/** The newest set up to this number that can be restored. */
export async function findUsableUpTo(sets: Candidates, seq: number): Promise<JudgedSet | undefined> {
  const last = await sets.read(seq);
  if (last.rejection === undefined) return last;

  for await (const set of sets) if (set.status.seq < seq && set.rejection === undefined) return set;
  return undefined;
}

/** Reads all facts about a set, also the costly ones. */
async function readBackup(
  node: CheckedNode,
  seq: number,
  catalogue: Catalogue,
  ports: InspectorPorts,
): Promise<Backup> {
  const { vault, network, lookupProtocol } = ports;
  const options = { network, lookupProtocol, trust: await ports.readTrust() };
  const status = await verifySetWithoutReadingArtifacts(vault, node.name, seq, options);
  const backup = await catalogue.describeVerified(status);
  if (status.expired || status.documents === undefined) return backup;
  const outside = await catalogue.lookOutside(status.manifest);
  if (node.databases === undefined && node.readSources === undefined) return { ...backup, ...outside };
  const addresses = (await node.readSources?.()) ?? new Map();
  return {
    ...backup,
    ...outside,
    ...(await compareWithConfig(vault, status.documents, node.databases ?? [], addresses)),
  };
}

function judgeSet({ ageLimit }: CheckedNode, backup: Backup, { now, lookupProtocol }: InspectorPorts): JudgedSet {
  const { id, status, findings, gone, replaced } = backup;
  // Documents that do not verify may name an unknown ledger.
  const manifest = findings.every(({ level }) => level === 'note') ? status.manifest : undefined;
  const [fault] = listFaults(
    backup,
    manifest && { now, policy: ageLimit ?? lookupProtocol(manifest.protocol).restore },
  );
  return {
    id,
    status: { ...status, findings: [...status.findings, ...(getIfChecked(gone) ?? [])] },
    rejection: fault && {
      cause: fault.cause,
      takenAt: status.receipts.size === 0 ? undefined : new Date(backup.takenAt),
      text: `${id}${fault.cause === 'other-source' ? ' was not taken from the sources in the config' : ''}: ${fault.text}`,
    },
    doubt: explainUnchecked(gone) ?? explainUnchecked(replaced),
    isCheckedElsewhere: isCheckedElsewhere(gone),
  };
}

function getCaptureTimes({ receipts }: SetStatus, related: readonly ObservedCapture[] = []): Map<string, Date> {
  const captures = [...receipts.values(), ...related];
  return new Map([...receipts].map(([component, end]) => [component, new Date(getStateTime(end, captures))]));
}

function getRunSeconds({ receipts }: SetStatus): number {
  const times = [...receipts.values()].flatMap(({ startedAt, endedAt }) => [startedAt, endedAt].map(Date.parse));
  return (Math.max(...times) - Math.min(...times)) / 1000;
}

export const getOldestTime = (times: ReadonlyMap<string, Date>): Date | undefined =>
  [...times.values()].sort((a, b) => a.getTime() - b.getTime())[0];

/** The watchdog needs an age for every configured component, so one that was left out ages with its backup. */
function addNotStarted(capturedAt: Map<string, Date>, { manifest }: SetStatus): Map<string, Date> {
  const oldest = getOldestTime(capturedAt);
  if (manifest === undefined || oldest === undefined) return capturedAt;

  return new Map([...capturedAt, ...listNotStarted(manifest).map((component) => [component, oldest] as const)]);
}

/** A set that is dated in the future is at least as new as the last one before it with a credible date. */
export async function toUsableBackup(
  { id, status }: JudgedSet,
  sets: Candidates,
  now: Date,
  related: readonly ObservedCapture[],
): Promise<UsableBackup> {
  for await (const { status: earlier } of sets) {
    const capturedAt = getCaptureTimes(earlier, related);
    const isCredible = capturedAt.size > 0 && ![...capturedAt.values()].some((at) => isInFuture(at, now));
    if (earlier.seq <= status.seq && isCredible)
      return { id, set: status, capturedAt: addNotStarted(capturedAt, status), runSeconds: getRunSeconds(earlier) };
  }
  return { id, set: status, capturedAt: new Map() };
}
