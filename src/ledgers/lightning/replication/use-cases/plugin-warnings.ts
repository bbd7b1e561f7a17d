import { type ProblemFinding, toWarnFinding } from '#core/checks/results.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import type { LightningdOption } from '#protocols/lightning/lightningd-config.ts';
import { PLUGIN_FILE } from '#protocols/lightning/options.ts';
import { mayNodeRun } from '../node-running.ts';
import {
  GUARD_REMEDY,
  GUARD_RISK,
  isRecordedAsArmed,
  readGuardProblems,
  UNPLANNED_END,
} from '../plugin/guard-problems.ts';

/** Lists the ways in which a node that has the plugin could still commit without it, and why a guard has ended it. */
export async function listPluginWarnings(
  folder: string,
  options: readonly LightningdOption[],
): Promise<ProblemFinding<string>[]> {
  const problems = await readGuardProblems(folder);
  const warnings: ProblemFinding<string>[] = problems.map((problem) =>
    toWarnFinding('PLUGIN_GUARD_MISSING', `${problem}. ${GUARD_RISK}`, GUARD_REMEDY),
  );

  if (isRecordedAsArmed(folder) && !(await mayNodeRun({ folder, options }))) {
    const remedy =
      'Look for the cause in the log of lightningd, and for a lack of memory in `dmesg`. Then run `ledgerhold lightning check`, and start the node.';
    warnings.push(toWarnFinding('PLUGIN_ENDED', UNPLANNED_END, remedy));
  }

  const hasPlugin = options.some(({ name, value }) => name === 'important-plugin' && PLUGIN_FILE.test(value));
  if (hasPlugin && !options.some(({ name }) => name === REQUIRED_OPTION)) {
    const text = `lightningd could start without the plugin, because its config lacks the line ${REQUIRED_OPTION}`;
    const remedy =
      'Run `ledgerhold lightning setup`, which adds it. If the config names an older plugin, replace that line with the printed ones, and restart lightningd.';
    warnings.push(toWarnFinding('PLUGIN_NOT_REQUIRED', text, remedy));
  }
  return warnings;
}
