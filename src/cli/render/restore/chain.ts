import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { ChainPlanResult } from '#features/restore/contracts/chain.ts';
import { formatTable, formatTimeAgo } from '#features/shared/format.ts';
import { describePlannedTime } from '#ledgers/ethereum/restore/recovery-time.ts';
import { LATE_NODE } from '#ledgers/ethereum/restore/steps.ts';
import { CLIENT_COMMANDS, omitStandardHazards } from '#protocols/ethereum/restore/client-commands.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatSurvivors } from './apply-chain.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny, formatRecoverySteps } from './steps.ts';

/** The maximum number of commands shown. The plan file has all of them. */
const MAX_STEPS = 12;

/** Without `isVerbose`, all that concerns only a restore by hand is left out. */
export function formatChainRestorePlan(result: ChainPlanResult, isVerbose: boolean, render: RenderAdvice): string[] {
  const { plan, file, genesis, recoveryPoint, now } = result;
  const { set, files, head, steps, accepted } = plan;
  const bytes = files.reduce((sum, each) => sum + each.file.size, 0);
  const version = plan.clientVersion === undefined ? '' : ` ${plan.clientVersion}`;
  const more = steps.length - MAX_STEPS;
  const hazards = isVerbose ? plan.hazards : omitStandardHazards(plan.client, plan.hazards);
  // The last direction for a lost network is about a node that turns up later.
  const afterwards = (plan.start?.network ?? []).slice(-1);
  return [
    `Plan to restore ${plan.node} from ${set}, taken ${recoveryPoint} (${formatTimeAgo(recoveryPoint, now)})`,
    ...formatTable([
      ['  vault', plan.vault],
      ['  blocks', `0 to ${head.number}, in ${formatCount(files.length, 'file')} (${formatBytes(bytes)})`],
      ['  client', `${CLIENT_COMMANDS[plan.client].title}${version}, which imports the blocks`],
      ...(genesis === undefined ? [] : [['  genesis', `${genesis}, changed for the import: same genesis hash`]]),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...describePlannedTime(plan),
    ...formatSurvivors(plan.survivors ?? []),
    ...formatBulletSectionIfAny(
      'Do not restore yet; `restore apply` refuses this plan, unless --accept names the hazard:',
      (plan.conflicts ?? []).map(({ hazard, why, remedy }) => `${hazard}: ${why}. ${render(remedy)}`),
    ),
    ...formatBulletSectionIfAny('Beware:', hazards.map(render)),
    ...formatRecoverySteps(result.steps, result.run, render),
    ...(isVerbose
      ? formatCommandSectionIfAny('The import, with the client’s own commands:', steps.slice(0, MAX_STEPS))
      : []),
    ...(isVerbose && more > 0 ? [`  … and ${more} more: \`steps\` in ${file} has them all`] : []),
    ...formatBulletSectionIfAny(
      'And afterwards:',
      afterwards.map(({ why }) => `${LATE_NODE}: ${render(why)}.`),
    ),
    '',
    `Written to ${file}, which also has the client’s commands for a restore by hand. Nothing has been changed.`,
  ];
}
