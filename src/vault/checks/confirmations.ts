import {
  judgeCopy,
  judgeKey,
  judgeRead,
  judgeRestore,
  KEY_OPENS_NO_DATA,
  limitConfirmation,
} from '#core/checks/confirmations.ts';
import type { Recovery } from '#core/checks/findings.ts';
import { type Confirmation } from '#core/checks/findings.ts';
import { toRestoreResults } from '#core/evidence/drill-results.ts';
import { listOpenFaults } from '#core/evidence/open-faults.ts';
import { STALE_SECONDS } from '#core/evidence/queries.ts';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { getKindOfArtifact, listData } from '#core/kinds/kinds.ts';
import { formatSetId, parseSetSeq } from '#core/names.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { type CopyDrillRecord } from '#core/sets/drill.ts';
import { getRecipients } from '#core/sets/recipients.ts';
import { isInFuture } from '#core/time/future.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import type { StoredEvidence } from '../records/evidence.ts';
import type { CheckedNode, UsableBackup } from './ports.ts';

/** Counts a drill that has no evidence record: one of a second account, or of a release that wrote none. */
export function addDrill(evidence: StoredEvidence, drill: CopyDrillRecord | undefined, now: Date): StoredEvidence {
  if (drill === undefined || evidence.restores.length > 0 || isInFuture(new Date(drill.endedAt), now)) return evidence;
  return {
    ...evidence,
    restores: toRestoreResults(drill).map(({ kind: _, ...test }) => ({ ...test, at: drill.endedAt })),
  };
}

/** A scheduled test waits for a backup, and takes time itself. */
export const getTestGraceSeconds = ({ schedule }: CheckedNode): number => DAY_SECONDS + (schedule?.everySeconds ?? 0);

const NO_COPY: Confirmation = { state: 'never', text: 'not copied: the config has no second vault' };

/** Adds what an answer rests on. Bad evidence that rules out no backup makes a `yes` unknown. */
export function addConfirmations(
  recovery: Recovery,
  node: CheckedNode,
  { id, set, head, needsTest }: UsableBackup,
  evidence: StoredEvidence,
  now: Date,
): Recovery {
  const { testEverySeconds } = node;
  const staleSeconds =
    testEverySeconds === undefined ? STALE_SECONDS.restore : testEverySeconds + getTestGraceSeconds(node);
  const artifacts = [...(set?.receipts.values() ?? [])].flatMap((receipt) => receipt.artifacts);
  const { manifest } = set ?? {};
  const data = manifest ? listData(manifest) : [];
  const tested = judgeRestore(evidence, node.name, now, staleSeconds);
  const untestable = data.filter(({ kind }) => kind.test === 'none');
  // No test passes with a database on a volume, so a good result is that of a real restore.
  const isBlocked = untestable.some(({ component }) => set?.receipts.get(component)?.versions['server'] !== undefined);
  const restoreTested =
    isBlocked && tested.state === 'good'
      ? tested
      : limitConfirmation(tested, isBlocked ? untestable : data, untestable, 'cannot be restored in a test');
  const needsKey =
    manifest && (getRecipients(manifest) ?? artifacts.find(({ encodings }) => encodings.includes('age')));
  const key = needsKey ? judgeKey(evidence, manifest, now) : undefined;
  const hasOnlyReferences = artifacts.every(
    (each) => getKindOfArtifact(each).outside ?? isAbsentIdentitiesArtifact(each),
  );
  const keyConfirmed = key?.state === 'good' && hasOnlyReferences ? KEY_OPENS_NO_DATA : key;
  const extent = set ? { seq: set.seq } : head !== undefined && { blocks: [0, head] as const };
  const copied =
    node.hasSecondVault === true
      ? extent && judgeCopy(evidence, extent, now, data)
      : node.hasSecondVault === false && NO_COPY;
  const failed = findFailedNeighbour(evidence, parseSetSeq(id));
  const doubt = [
    evidence.unreadable && describeUnreadable(evidence.unreadable),
    keyConfirmed?.state === 'bad' && keyConfirmed.text,
    failed && `it is not tested, and ${formatSetId(node.name, failed.seq)} failed its restore test`,
    needsTest,
  ].find((text) => typeof text === 'string');
  return {
    ...recovery,
    ...(doubt !== undefined && recovery.restorable === 'yes' && { restorable: 'unknown', reason: doubt }),
    ...(extent && { read: judgeRead(evidence, extent, now, data) }),
    ...(copied && { copied }),
    restoreTested,
    ...(keyConfirmed && { keyConfirmed }),
  };
}

/** Adds a failed test that rules out no backup, as when the node has not started. No earlier pass speaks against it. */
export function addFailedTest(recovery: Recovery, drill: CopyDrillRecord | undefined, now: Date): Recovery {
  const { node, restorable, backup, restoreTested } = recovery;
  if (drill?.outcome !== 'failed' || restoreTested?.state === 'bad') return recovery;

  // A real restore counts as a test, but writes no record of one.
  const isLater = ({ endedAt }: CopyDrillRecord) => Date.parse(restoreTested?.at ?? '') > Date.parse(endedAt);
  if (listOpenFaults([drill], 'unloadable', { kind: 'loaded', covers: isLater }).length === 0) return recovery;

  const restores = [{ seq: parseSetSeq(drill.set), failure: drill.outcome, at: drill.endedAt }];
  const isInDoubt = restorable === 'yes' && backup === drill.set;
  return {
    ...recovery,
    ...(isInDoubt && { restorable: 'unknown', reason: `${backup} failed its restore test` }),
    restoreTested: judgeRestore({ ...NO_EVIDENCE, restores }, node, now, Infinity),
  };
}

/** Adds a failed test of the offered backup itself. The pass of a newer one has ended only its alarm. */
export function addOwnFailedTest(
  recovery: Recovery,
  failedTests: readonly CopyDrillRecord[],
  { restores }: StoredEvidence,
): Recovery {
  const { node, restorable, backup } = recovery;
  const own = failedTests.filter(({ set }) => set === backup);

  // A real restore counts as a test, but writes no record of one.
  const wasRestoredSince = ({ set, endedAt }: CopyDrillRecord) =>
    restores.some(
      ({ seq, failure, at }) =>
        failure === undefined && formatSetId(node, seq) === set && Date.parse(at) > Date.parse(endedAt),
    );
  const open = listOpenFaults(own, 'unloadable', { kind: 'loaded', covers: wasRestoredSince });
  if (restorable !== 'yes' || open.length === 0) return recovery;
  return { ...recovery, restorable: 'unknown', reason: `${backup} failed its restore test` };
}

/** What keeps one backup from loading is usually in those around it too, up to the next one that has passed a test. */
const findFailedNeighbour = ({ restores }: StoredEvidence, seq: number) =>
  [restores.findLast((test) => test.seq <= seq), restores.find((test) => test.seq >= seq)].find(
    (test) => test?.failure !== undefined,
  );

export const describeUnreadable = (key: string): string => `${key} is damaged, or not signed by a trusted key`;
