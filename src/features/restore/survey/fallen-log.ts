import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import type { Reading } from '#core/sets/positions.ts';
import { formatPositionDrop, hasMigrated } from '#core/sets/rollback.ts';
import { type BackupAhead, findBackupAhead, type LoggedState } from '#vault/sets/backup-ahead.ts';
import { readPositions } from '#vault/sets/rollbacks.ts';
import type { RunState } from '../contracts/recovery.ts';
import { isOverruled } from '../shared/confirmations.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import { listConfiguredDatabasesWithInvariants } from './parts.ts';
import { readLiveDatabase } from './survivors.ts';

// A log also replays a mistake, such as an old dump that was loaded into the live database.

/** Rejects with `ConditionFailed` if a log gives a state that is behind the last backup before it. */
export async function assertNotBehindBackup(
  run: RunState,
  state: LoggedState,
  moment: 'before-stop' | 'after-replay',
  readComponent = (component: string) => readLiveComponent(run, `${state.node}/${component}`),
): Promise<void> {
  const ahead = await findBackupAhead(await run.ctx.openVault(), state);
  if (ahead === undefined || (await hasNodeMigrated(run, ahead, readComponent))) return;
  if (isOverruled(run, `identity-${state.node}`, 'behind')) return;

  const { backup, drops } = ahead;
  const id = formatSetId(backup.node, backup.seq);
  const again = moment === 'before-stop' ? 'Run this again' : 'Run `ledgerhold restore run --abandon`, and start again';
  throw new ConditionFailed(
    {
      title: `the log of ${state.node} has all that its backup has`,
      remedy: `${again} with \`--at ${formatTimeOfBackup(ahead)}\`, the last time at which the database was seen whole. Only if you want the older state, add --done identity-${state.node} instead.`,
    },
    `it is behind ${id}: ${drops.map(formatPositionDrop).join(', ')}`,
  );
}

/** A migration starts a participant's offsets again, but only its app has the migration's number. */
async function hasNodeMigrated(
  { ctx }: RunState,
  { backup }: BackupAhead,
  readComponent: (component: string) => Promise<Reading | undefined>,
): Promise<boolean> {
  for (const { component, reading } of await readPositions(await ctx.openVault(), backup.components))
    if (reading.migration !== undefined && hasMigrated(reading, await readComponent(component))) return true;
  return false;
}

async function readLiveComponent({ ctx }: RunState, id: string): Promise<Reading | undefined> {
  const part = listConfiguredDatabasesWithInvariants(ctx).find((each) => each.id === id);
  return part && (await readLiveDatabase(ctx, part))?.reading;
}

/** The first whole second after the capture. */
const formatTimeOfBackup = ({ capturedAt }: BackupAhead): string => formatIsoSeconds(Date.parse(capturedAt) + 1000);
