import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { LedgerholdError } from '#core/errors.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { CopyDamaged, CopyRefused } from '#vault/copies/copy-vault.ts';
import { toRetentionResults } from '#vault/retention/results.ts';
import { prepareNodeRetention } from '../../prune/retention.ts';
import { tryRecordResults } from '../../shared/evidence/evidence.ts';
import { openPhysicalBackupJanitor } from '../../shared/inventory/janitors.ts';
import { listRetiredNodes } from '../../shared/inventory/retired-nodes.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import { noteJobFailures, readJobFailures } from '../../shared/schedules/job-failures.ts';
import type { ServeContext } from '../context.ts';
import type { FailureRecorder } from '../failures.ts';
import { createPeriodicJob } from './periodic-job.ts';
import { readBackStoredNode } from './read-back.ts';
import { syncSecondVault } from './sync-second-vault.ts';

/** What `serve` does for the kept backups of retired nodes. It deletes none. Both reject only when `signal` aborts. */
export interface RetiredNodeCare {
  copy(signal: AbortSignal): Promise<void>;
  /** Reads and repairs them. Resolves to true if it has learned anything. */
  readBack(signal: AbortSignal): Promise<boolean>;
}

/** Nothing new arrives, so four visits a day are enough. */
const VISIT_MS = 6 * 3_600_000;

export function createRetiredNodeCare(ctx: ServeContext, recordFailure?: FailureRecorder): RetiredNodeCare {
  const { config, vault } = ctx;
  const findNodes = createPeriodicJob(ctx, 'retired-nodes', DAY_MS, () =>
    listRetiredNodes(ctx, vault, { vaults: [vault] }),
  );
  const copyIfDue = createPeriodicJob(ctx, 'retired-copies', VISIT_MS, async (signal) =>
    copyNodes(ctx, await findNodes(signal), signal),
  );

  const copy = async (signal: AbortSignal): Promise<void> => {
    if (config.secondVault === undefined || isSecondVaultCopiedOnAws(config)) return;

    // A disk may have been swapped since the last visit.
    const isUrgent = config.secondVault.folder !== undefined || (await readJobFailures(ctx, 'copy')).size > 0;
    await (isUrgent ? copyNodes(ctx, await findNodes(signal), signal) : copyIfDue(signal));
  };

  let hasNews = false;
  const readIfDue = createPeriodicJob(ctx, 'retired-reads', VISIT_MS, async (signal) => {
    for (const { name: node, kind } of await findNodes(signal)) {
      if (await readBackStoredNode(ctx, { node, kind }, signal, recordFailure)) hasNews = true;
      await lookForSnapshots({ ...ctx, signal }, node).catch(warn);
    }
  });

  const warn = (error: unknown): void => {
    if (!(error instanceof LedgerholdError) || ctx.signal.aborted) throw error;
    logWarning(ctx, `the backups of retired nodes were not checked: ${error.message}. ${error.remedy}`);
  };

  return {
    copy: (signal) => copy(signal).catch(warn),
    readBack: async (signal) => {
      hasNews = false;
      // A deployed stack reads every node of its vault.
      if (config.aws === undefined) await readIfDue(signal).catch(warn);
      return hasNews;
    },
  };
}

async function copyNodes(ctx: ServeContext, nodes: readonly NodeLog[], signal: AbortSignal): Promise<void> {
  if (nodes.length === 0) return noteJobFailures(ctx, 'copy', new Map());

  const { lines, failures } = await syncSecondVault(ctx, signal, { nodes: nodes.map(({ name }) => name) });
  for (const line of lines) logProgress(ctx, `second vault, retired nodes: ${line}`);
  for (const [node, error] of failures) logWarning(ctx, `${node}: not copied: ${error.message}. ${error.remedy}`);

  // Damage has its own alarm, from the audit and the read-back.
  const others = [...failures].filter(([, error]) => !(error instanceof CopyRefused || error instanceof CopyDamaged));
  await noteJobFailures(ctx, 'copy', new Map(others));
}

/** Only retention's plan looks for data outside the vault, and only the config says where that is. */
async function lookForSnapshots(ctx: ServeContext, node: string): Promise<void> {
  if ((await openPhysicalBackupJanitor(ctx, ctx.config, node)) === undefined) return;

  const { plan } = await prepareNodeRetention(ctx, node, { trigger: 'person', maxReadBytes: 0 });
  await tryRecordResults(ctx, 'prune', new Map([[node, toRetentionResults(plan)]]));
}
