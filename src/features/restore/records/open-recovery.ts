import { isExecutionArn } from '#core/aws/executions.ts';
import { findOutcome, PAUSE_STEP } from '#core/restore/run-record.ts';
import { isHolderProcessCertainlyDead, isHolderVisible } from '#local/holder.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { Context } from '../../shared/context.ts';
import { RecoveryRunning } from '../shared/run-errors.ts';
import { readOrWarn } from '../shared/unread.ts';
import { isExecutionRunning, isOpenRun, listLastRuns, openJournal, type RunEntry } from './journal.ts';

export const selectOpenRuns = (runs: readonly RunEntry[], nodes: readonly string[] | undefined): RunEntry[] =>
  runs.filter((each) => isOpenRun(each) && each.run.nodes.some((node) => nodes?.includes(node) ?? true));

/** The record of the open recovery that a node is part of. */
export const findOpenRecovery = async (ctx: Context, node: string): Promise<RunEntry | undefined> =>
  selectOpenRuns(await listLastRuns(ctx), [node])[0];

/** Whether another execution of the workflow holds a recovery. It does so until it ends, also while it retries a failure. */
export const isHeldByWorkflow = async ({ invocation }: Context, { run }: RunEntry): Promise<boolean> =>
  isExecutionArn(run.holder) && run.holder !== invocation?.execution && isExecutionRunning(run.holder);

export async function assertNotRunning(ctx: Context, open: RunEntry, takeOver = false): Promise<void> {
  const { node, by, at, run } = open;
  if (isExecutionArn(run.holder)) {
    if (takeOver) return;
    const isHeld = await readOrWarn(ctx, `whether ${run.holder} still runs`, () => isHeldByWorkflow(ctx, open));
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- if Step Functions cannot be asked, the record decides
    if (isHeld ?? run.state === 'running') throw new RecoveryRunning(node, by, at);
    return;
  }
  if (run.state !== 'running' || isHolderProcessCertainlyDead(run.holder)) return;
  if (!takeOver || isHolderVisible(run.holder)) throw new RecoveryRunning(node, by, at);
}

/** Gives a recovery up. A process on another machine that still runs it stops before its next act. */
export async function closeRecovery(ctx: Context, open: RunEntry, takeOver = false): Promise<RunEntry['run']> {
  await assertNotRunning(ctx, open, takeOver);
  const journal = openJournal(ctx, open);
  await journal.save({ state: 'abandoned' });
  return journal.record;
}

const MAX_PAUSE_MS = 24 * 3_600_000;

/** Why a new command may mean a new loss, and not this recovery. Undefined if nothing says so. */
export async function explainStaleness(ctx: Context, { node, at, run }: RunEntry): Promise<string | undefined> {
  if (ctx.clock.now().getTime() - Date.parse(at) > MAX_PAUSE_MS) return 'is over a day old';
  if (findOutcome(run, PAUSE_STEP) === undefined) return undefined;
  const vault = await ctx.openVault();
  // A run that was killed may have got as far as its own resumption or backup.
  const since = Date.parse(at) + (run.state === 'running' ? 3_600_000 : 0);
  const backedUpAt = Date.parse((await findNewestManifest(vault, node))?.sealedAt ?? '');
  return backedUpAt > since ? `${node} was backed up since` : undefined;
}
