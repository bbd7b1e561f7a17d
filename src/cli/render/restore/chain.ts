import { formatBytes } from '../../../core/format-bytes.ts';
import type { ChainPlanResult } from '../../../features/restore/chain-plan.ts';
import { formatTable, formatTimeAgo } from '../../../features/shared/format.ts';
import { formatNodeStartCommands, formatSurvivors } from './apply-chain.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

/** The maximum number of commands shown. The plan file has all of them. */
const MAX_STEPS = 12;

export function formatChainRestorePlan({ plan, file, genesis, now, apply }: ChainPlanResult): string[] {
  const { set, sealedAt, files, head, steps, accepted } = plan;
  const bytes = files.reduce((sum, each) => sum + each.file.size, 0);
  const more = steps.length - MAX_STEPS;
  return [
    `Plan to restore the chain ${plan.node} from ${set}, taken ${sealedAt} (${formatTimeAgo(sealedAt, now)}), by ${plan.client}`,
    ...formatTable([
      ['  vault', plan.vault],
      ['  manifest', plan.manifest],
      ['  files', `${files.length}, ${formatBytes(bytes)}`],
      ['  blocks', `0 to ${head.number}`],
      ['  head', head.hash],
      ...(genesis === undefined ? [] : [['  genesis', `${genesis}, changed for the import: same genesis hash`]]),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...formatSurvivors(plan.survivors ?? []),
    ...formatBulletSectionIfAny(
      'Do not restore yet; `restore apply` refuses this plan, unless --accept names the hazard:',
      (plan.conflicts ?? []).map(({ hazard, why, remedy }) => `${hazard}: ${why}. ${remedy}`),
    ),
    ...formatBulletSectionIfAny('Not in the files; get it from another place:', plan.notInFiles),
    ...formatBulletSectionIfAny('Beware:', plan.hazards),
    '',
    'If the client is installed:',
    `  ${apply}`,
    ...formatCommandSectionIfAny('By hand:', steps.slice(0, MAX_STEPS)),
    ...(more > 0 ? [`  … and ${more} more: \`steps\` in ${file} has them all`] : []),
    ...formatBulletSectionIfAny('And afterwards:', plan.after),
    ...formatNodeStartCommands(plan.start),
    '',
    `Written to ${file}. Nothing has been changed.`,
  ];
}
