import { PROVEN_BACKUP } from '#core/restore/notes/databases.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import type { RunFindings } from '#core/restore/notices.ts';
import { assessOutcome, readRecoveryOutcome } from '#core/restore/outcome.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { RESUME_STEP, type RunRecord } from '#core/restore/run-record.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { UNCHECKED_RECOVERY } from '#vault/sets/recovery-hold.ts';
import type { Context } from '../../shared/context.ts';
import { tryRecordResults } from '../../shared/evidence/evidence.ts';
import { warnIfNotRecorded } from '../../shared/evidence/recording.ts';
import { openWritableVault } from '../../shared/vaults.ts';
import type { Recovery, Run, RunState, Step } from '../contracts/recovery.ts';
import { warnOnFailure } from '../records/entries.ts';
import { describeUncountedWrites } from '../steps/write-marks.ts';
import { describeUnusedCopies } from './replan.ts';

/** The hold ends with the first checked backup. Earlier releases, as in a second account, know only its date. */
const HOLD_MS = 400 * 86_400_000;

/** Once backups resume, unchecked ones could displace the last backup that is known to be good. */
export function withRecoveryHold(recovery: Recovery, record: RunRecord): Recovery {
  const { steps, probedSets = [] } = recovery;
  const addHold = (step: Step): Step => {
    const { id, action } = step;
    if (id !== RESUME_STEP || typeof action !== 'function') return step;
    const holdFirst = async (run: Run) => {
      if (assessOutcome(steps, record).outcome === 'confirmed') await holdSets(run.ctx, probedSets);
      await action(run);
    };
    return { ...step, action: holdFirst };
  };
  return { ...recovery, steps: steps.map(addHold) };
}

async function holdSets(ctx: Context, sets: NonNullable<Recovery['probedSets']>): Promise<void> {
  const until = new Date(ctx.clock.now().getTime() + HOLD_MS);
  for (const { node, seq } of sets)
    await warnOnFailure(ctx, `${node}/${seq} is not protected from retention`, async () => {
      const vault = await openWritableVault(ctx.config.vault, ctx);
      await placeRetentionHold({ node, seq, by: UNCHECKED_RECOVERY, until }, { vault, clock: ctx.clock });
    });
}

/** Only a finished recovery counts as a restore test of its backups. */
export async function recordProvenSets(ctx: Context, plans: readonly RestorePlan[], record: RunRecord): Promise<void> {
  if (ctx.access.record === false || ctx.access.vault !== undefined || ctx.config.vault.readOnly === true) return;

  const notes = openNotes(record);
  for (const { node, seq } of plans.filter(({ set }) => notes.has(PROVEN_BACKUP, set)))
    warnIfNotRecorded(ctx, await tryRecordResults(ctx, 'restore run', new Map([[node, [{ kind: 'restore', seq }]]])));
}

/** What a person must know or do after a finished run. */
export async function listClosingItems(
  recovery: Recovery,
  run: RunState,
  record: RunRecord,
  { notices }: RunFindings,
): Promise<string[]> {
  const { cleanUp = [] } = recovery;
  const settled = (await recovery.listSettled?.(run)) ?? [];
  const { outcome, lost } = readRecoveryOutcome(record);
  const reason =
    lost.length > 0 ? ': they have commits that the restored ones lack' : ' until you have made the missing checks';
  const keep = cleanUp.length === 0 ? [] : [`Keep the old databases${reason}.`];
  return [
    ...notices.map(({ message }) => message),
    ...recovery.after.filter((item) => !settled.includes(item)),
    ...describeUncountedWrites(openNotes(record)),
    ...(outcome === 'observed' && lost.length === 0 ? cleanUp : keep),
    ...describeUnusedCopies(openNotes(record)),
  ];
}
