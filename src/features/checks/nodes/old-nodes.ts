import {
  type CheckFinding,
  FILL_UNFINISHED,
  toFailFinding,
  toUnreadFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { RestoreUnfinished } from '#core/restore/backup-guard.ts';
import { describeOpenRun } from '#core/restore/open-step.ts';
import { findOutcome, RESUME_STEP } from '#core/restore/run-record.ts';
import { FillUnfinished } from '#vault/catch-up/fill-log.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { findReplacedNodeAddressWarning } from '../../backup/old-node.ts';
import { readSecondVaultRecords, type SecondVaultRecords } from '../../backup/second-vault.ts';
import { isOpenRun, readLastRun } from '../../restore/records/journal.ts';
import { type Context } from '../../shared/context.ts';
import type { Check, CheckContext } from '../check.ts';

/** Reports an open recovery, and warns if the config still names a node whose keys a restore has given to another one. */
export const oldNodesCheck: Check = {
  id: 'takeover',
  title: 'open recoveries and replaced nodes',
  run: async (ctx) => {
    const { setNodes, chains, vault } = ctx;
    const open = await Promise.all([...setNodes, ...chains].map(({ name }) => checkOpenRecovery(ctx, name)));
    const warnings = await Promise.all(setNodes.map((node) => findReplacedNodeAddressWarning(vault, node)));
    return [
      ...open.flat(),
      ...(await checkOpenFill(ctx)),
      ...warnings.flatMap((warning) =>
        warning === undefined ? [] : [toWarnFinding('REPLACED_NODE_IN_CONFIG', warning.text, warning.remedy)],
      ),
    ];
  },
};

/** The service continues a fill itself, or fails its backups, so its frequent checks save this request. */
export async function checkOpenFill({
  config,
  vault,
  reads,
  isWatching = false,
}: Pick<CheckContext, 'config' | 'vault' | 'reads' | 'isWatching'>): Promise<CheckFinding[]> {
  const fill = config.aws === undefined && !isWatching ? await reads.readOpenFill() : undefined;
  if (fill === undefined) return [];

  const { message, remedy } = new FillUnfinished(vault.url, fill.value);
  return [{ ...toFailFinding(FILL_UNFINISHED, message, remedy), occurrence: FILL_UNFINISHED }];
}

/** While backups are paused, the check of the restore log fails, on AWS too. */
export async function checkOpenRecovery(
  ctx: Context & Pick<CheckContext, 'vault'>,
  node: string,
): Promise<CheckFinding[]> {
  const inSecond = await readSecondVaultRecords(ctx, ctx.vault, node, ctx.signal);
  const findings = await findOpenRecovery(ctx, node, inSecond);
  if (inSecond?.failure === undefined) return findings;

  return [...findings, toUnreadFinding(`the recoveries of ${node} in the second vault`, inSecond.failure)];
}

async function findOpenRecovery(
  ctx: Context & Pick<CheckContext, 'vault'>,
  node: string,
  inSecond: SecondVaultRecords | undefined,
): Promise<CheckFinding[]> {
  const { entries = [], pause } = inSecond ?? {};
  if (pause !== undefined) {
    const { message, remedy } = new RestoreUnfinished(node, pause);
    return [
      { ...toFailFinding('RECOVERY_OPEN', `in the second vault, ${message}`, remedy), occurrence: 'RECOVERY_OPEN' },
    ];
  }
  const own = await readLastRun(ctx, node);
  const other = entries.findLast(({ run, at }) => run !== undefined && at >= (own?.at ?? ''));
  const last = other?.run === undefined ? own : { ...other, run: other.run };
  if (last === undefined || !isOpenRun(last)) return [];
  if ((await buildBackupGuardFromRestoreLog(ctx.vault, node)).unfinished !== undefined) return [];
  const { run, by } = last;
  const mayBeDown = run.steps.some(({ id }) => id.startsWith('stop-')) && findOutcome(run, RESUME_STEP) === undefined;
  const { text, remedy } = describeOpenRun(node, by, run);
  return [
    { ...(mayBeDown ? toFailFinding : toWarnFinding)('RECOVERY_OPEN', text, remedy), occurrence: 'RECOVERY_OPEN' },
  ];
}
