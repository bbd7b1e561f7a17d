import { dirname, join } from 'node:path';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { checkText } from '../../cli/render/restore/check.ts';
import { AFTER_FAILOVER } from '../../cli/render/restore/failover.ts';
import { nameOf } from '../../cli/render/restore/lost-plan.ts';
import { list } from '../../cli/render/restore/steps.ts';
import type { RestorePlan } from '../../core/restore/plan.ts';
import { pause } from '../../local/timers.ts';
import { loadConfig } from '../shared/config.ts';
import { type Checked, checkNetwork, isOpen } from './plan/check-network.ts';
import { checkFailover } from './plan/failover/check.ts';
import { endNetworkRestore } from './plan/guard/markers.ts';
import { recordFailoverMoves } from './plan/guard/moves.ts';
import { keepFailover, keepServers, recordFits } from './plan/record.ts';
import { toleranceOf } from './plan/tolerance.ts';
import { readPlan, readPlanToCheck } from './plan-file.ts';

export interface CheckFlags {
  readonly wait?: boolean;
  readonly tolerance?: string;
}

const PAUSE_SECONDS = 5;

/** Compares a network after its restore or failover, before anything starts. Changes no database. */
export async function restoreCheck(
  shell: CliContext,
  { wait, tolerance }: CheckFlags,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const toleranceSeconds = toleranceOf(tolerance);
  const plan = await readPlanToCheck(shell.cwd, file);
  const loaded = await loadConfig(shell);
  if (plan.format === 'ledgerhold/failover-plan/1') {
    const promotedBy = shell.clock.now().getTime();
    const outcome = await pollChecks(shell, wait, async () => {
      const { promoted, ...checked } = await checkFailover(shell, loaded, plan, { toleranceSeconds, promotedBy });
      await keepFailover(shell, loaded, plan, promoted);
      await recordFailoverMoves(shell, loaded, plan, promoted);
      if (fits(checked)) await recordFits(shell, loaded, plan, checked.readers);
      return checked;
    });
    const { ahead = [], after = [] } = plan;
    const text = [
      ...list('Do not start these before they are restored from a set:', ahead),
      ...list(AFTER_FAILOVER, after),
    ];
    return { ...outcome, data: { ...outcome.data, after }, text: [...outcome.text, ...text] };
  }
  const restores: RestorePlan[] = [];
  for (const { file: name } of plan.restores) {
    const one = await readPlan(shell.cwd, join(dirname(file), name));
    if (one.format === 'ledgerhold/restore-plan/1') restores.push(one);
  }
  const staying = plan.parts.filter(({ choice }) => choice.kind === 'stay').map(nameOf);
  return pollChecks(shell, wait, async () => {
    const checked = await checkNetwork(shell, loaded, { ...plan, toleranceSeconds }, restores);
    if (fits(checked)) {
      await keepServers(shell, loaded, plan);
      await recordFits(
        shell,
        loaded,
        plan,
        staying.filter((id) => checked.readers.includes(id)),
      );
    }
    await endNetworkRestore(shell, loaded, plan, checked);
    return checked;
  });
}

/** Checks once, or with `wait` until the waits are over. */
async function pollChecks(
  shell: CliContext,
  wait: boolean | undefined,
  check: () => Promise<Checked>,
): Promise<CommandResult> {
  for (;;) {
    const checked = await check();
    const waiting = checked.waits.filter(isOpen);
    if (wait !== true || waiting.length === 0 || checked.forks.length > 0) return outcomeOf(checked);
    for (const each of waiting) shell.note(`${nameOf(each)}: ${each.text}: not yet`);
    await pause(PAUSE_SECONDS, shell.signal);
  }
}

const fits = ({ forks, open }: Checked): boolean => forks.length + open.length === 0;

function outcomeOf(checked: Checked): CommandResult {
  const { forks, open } = checked;
  const waits = checked.waits.map(({ progress, ...wait }) => ({
    ...wait,
    isOver: !isOpen({ ...wait, progress }),
    progress: progress.map(({ reached, needed, ...rest }) => ({
      ...rest,
      reached: String(reached),
      needed: String(needed),
    })),
  }));
  const [exit, code] =
    forks.length > 0
      ? ([1, 'FORKED'] as const)
      : open.length > 0
        ? ([3, 'NOT_COMPARED'] as const)
        : ([0, 'FITS'] as const);
  return { exit, code, data: { ...checked, waits }, text: checkText(checked) };
}
