import { LedgerholdError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import { listHistoryGaps } from '#core/history/gaps.ts';
import { describeLosses } from '#core/history/losses.ts';
import { createFileInspector } from '#vault/files/inspect-files.ts';
import type { LiveSet } from '#vault/retention/candidates.ts';
import {
  isWaitingForReadBack,
  planRetention,
  type RetentionPlan,
  type RetentionRequest,
} from '#vault/retention/retain.ts';
import { isReadBack } from '#vault/retention/waits.ts';
import type { BaseContext } from '../shared/context.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { toReadResults } from './find-damage.ts';

/**
 * Plans retention, and first reads the backups that take the place of others in the ledger's history. Without a limit,
 * it reads all of them again. With one, it reads only those for which the plan waits, as far as the limit allows.
 */
export async function planRetentionWithReads(
  ctx: Pick<BaseContext, 'signal' | 'report'>,
  maxReadBytes: number,
  request: RetentionRequest,
): Promise<{ readonly plan: RetentionPlan; readonly fileResults: readonly Result[] }> {
  const readBackup = createBackupReader(ctx, request);
  const fileResults: Result[] = [];
  const tried = new Set<number>();
  let bytes = 0;
  // A backup that proves damaged is replaced by others, which must be read too.
  for (;;) {
    const plan = await planRetention({ ...request, fileResults });
    const due = listReplacements(plan, maxReadBytes === Infinity).filter(({ seq }) => !tried.has(seq));
    const results: Result[] = [];
    for (const set of due) {
      tried.add(set.seq);
      // What was read lately makes no backup wait, and would use up the limit in every pass.
      if (bytes + set.bytes > maxReadBytes || (maxReadBytes < Infinity && isReadBack(plan, set.seq))) continue;
      bytes += set.bytes;
      results.push(...(await readBackup(set)));
    }
    fileResults.push(...results);
    const changesPlan = results.some(({ kind }) => kind === 'damaged' || plan.sets.some(isWaitingForReadBack));
    if (!changesPlan) return { plan, fileResults };
  }
}

function createBackupReader(ctx: Pick<BaseContext, 'signal' | 'report'>, { vault, firstVault }: RetentionRequest) {
  const inspect = createFileInspector(vault, async () => undefined, ctx.signal);
  const role = firstVault === undefined ? 'first' : 'second';
  return async ({ seq, stored }: LiveSet): Promise<Result[]> => {
    logProgress(ctx, `${stored.id}: reading it back, because it replaces other backups in the history`);
    try {
      return toReadResults(seq, await inspect(stored.manifest.value)).map((result) => ({ ...result, vault: role }));
    } catch (error) {
      ctx.signal.throwIfAborted();
      if (!(error instanceof LedgerholdError)) throw error;
      // As in an archive class. Retention of the other backups continues.
      logWarning(ctx, `${stored.id} was not read back: ${error.message}`);
      return [];
    }
  };
}

function listReplacements({ sets, history }: RetentionPlan, includesRead: boolean): LiveSet[] {
  const going = sets.filter((each) => (each.keep ? isWaitingForReadBack(each) : includesRead));
  const seqs = new Set(going.flatMap(({ set }) => history.cover?.replacements.get(set.seq) ?? []));
  return sets.flatMap(({ set }) => (seqs.has(set.seq) ? set : []));
}

/** Says which transactions the plan gives up, or with `retention.history`, which the history lacks. */
export function describeHistoryOfPlan({ sets, history }: RetentionPlan): string[] {
  const { facts, cover } = history;
  if (cover !== undefined) return listHistoryGaps(facts).map(({ text }) => text);
  const expiring = new Set(sets.flatMap(({ set, keep }) => (keep ? [] : set.seq)));
  return (expiring.size === 0 ? [] : describeLosses(facts, expiring)).map(
    (lost) =>
      `${lost} were pruned, and will be in no backup of this vault. To keep the ledger’s history, set \`retention.history\``,
  );
}
