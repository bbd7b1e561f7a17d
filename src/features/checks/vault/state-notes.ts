import { type CheckFinding, toSkippedFinding } from '#core/checks/results.ts';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { openKnownBackups } from '../../shared/inventory/known-backups.ts';
import { openJobFailures } from '../../shared/schedules/job-failures.ts';

const REMEDY = 'Check the disk of the state folder. If the file is damaged, delete it.';

/** Only these files of the state folder show that a vault has lost its newest backup, or that a job of `serve` fails. */
export async function checkStateNotes(
  ctx: LoadedConfig,
  nodes: readonly { readonly name: string }[],
): Promise<CheckFinding[]> {
  const stores = [
    ...nodes.map(({ name }) => openKnownBackups(ctx, name)),
    openJobFailures(ctx, 'audit'),
    openJobFailures(ctx, 'copy'),
  ];

  const findings = await mapConcurrent(stores, async (store): Promise<CheckFinding[]> => {
    try {
      await store.read();
      return [];
    } catch (error) {
      // The check of the schedule names a state folder that is closed to this user.
      if (getErrorCode(error) === 'EACCES') return [];

      const text = `a note in the state folder could not be read: ${getErrorMessage(error)}`;
      return [{ ...toSkippedFinding('STATE_UNREADABLE', text, REMEDY), hasFailed: true }];
    }
  });
  return findings.flat();
}
