import { judgeKey } from '#core/checks/confirmations.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { toRestoreResults } from '#core/evidence/drill-results.ts';
import { chooseBackupNeed, isExtraBackup } from '#core/sets/extra-backup.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import { isInFuture } from '#core/time/future.ts';
import { pingIfAllIsWell } from '#features/serve/alarms/monitor.ts';
import { hasBackupForDueSlot } from '#features/serve/slots/due-slot.ts';
import { createSnapshotExistenceVerifier } from '#features/verify/snapshots.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { getLossSeconds } from '#vault/checks/inspect.ts';
import { addWaits } from '#vault/checks/waits.ts';
import { verifySize } from '#vault/files/verify-files.ts';
import { compareLog } from '#vault/members/compare-logs.ts';
import { detectSignedManifestOnlyAtMember } from '#vault/members/newer-copy.ts';
import { readHolders } from '#vault/sets/holds.ts';
import { acceptOpenRollbacks, recordRollbacks } from '#vault/sets/rollbacks.ts';
import { replaceFunction } from './replace-function.ts';

/** Bugs that the simulation must catch. Each function injects one, and returns a function that removes it. */
export const BUGS = {
  'a date in the future counts as fresh': () => replaceFunction(isInFuture, () => () => false),
  'the loss is stated too low': () =>
    replaceFunction(getLossSeconds, (real) => (backup, now) => real(backup, new Date(now.getTime() - 3_600_000))),
  'a deleted snapshot is ignored': () => replaceFunction(createSnapshotExistenceVerifier, () => () => async () => []),
  'a deleted file is ignored': () => replaceFunction(verifySize, () => () => []),
  'found damage is forgotten': () =>
    replaceFunction(addResults, (real) => (before, results, at) => ({ ...real(before, results, at), damage: [] })),
  'changed recipients are not noticed': () => replaceFunction(judgeKey, () => () => ({ state: 'never', text: '' })),
  'a failed restore test is forgotten': () => replaceFunction(toRestoreResults, () => () => []),
  'a source that stands still is taken for fresh': () => replaceFunction(findStandstill, () => () => undefined),
  'retention ignores the hold of a rollback': () => replaceFunction(readHolders, () => async () => new Map()),
  'a node that went back is not noticed': () => replaceFunction(recordRollbacks, () => async () => {}),
  'accept-rollback does not end the alarm': () => replaceFunction(acceptOpenRollbacks, () => async () => []),
  'a copy writes into a second vault that is ahead': () =>
    replaceFunction(compareLog, (real) => async (...args) => ({ ...(await real(...args)), state: 'contained' })),
  'a member that is ahead is not noticed': () =>
    replaceFunction(detectSignedManifestOnlyAtMember, () => async () => undefined),
  'backups stop after the clock steps back': () =>
    replaceFunction(hasBackupForDueSlot, () => async (manifests, slot) => {
      for await (const { value } of manifests) return value.sealedAt >= slot;
      return false;
    }),
  'a check waits for a frozen node for ever': () =>
    replaceFunction(withTimeLimit, () => (_seconds, _signal, work) => work(new AbortController().signal)),
  'the scheduler takes no extra backup': () => replaceFunction(chooseBackupNeed, () => () => undefined),
  'an extra backup is not compared with the newest': () => replaceFunction(isExtraBackup, () => () => false),
  'no alarm waits': () => replaceFunction(addWaits, () => async (results) => [...results]),
  'the dead man’s switch is pinged after every run': () =>
    replaceFunction(
      pingIfAllIsWell,
      () =>
        (_, { ping }, signal) =>
          ping(signal),
    ),
};

export type BugName = keyof typeof BUGS;
