import { formatBytes } from '../../../core/format-bytes.ts';
import type { ChainPlanResult } from '../../../features/restore/chain-plan.ts';
import { formatAge, formatTable } from '../../../features/shared/format.ts';
import { renderStart, renderSurvivors } from './apply-chain.ts';
import { formatCommands, formatList } from './steps.ts';

/** The maximum number of commands shown. The plan file has all of them. */
const MAX_STEPS = 12;

export function formatChainPlan({ plan, file, genesis, now, apply }: ChainPlanResult): string[] {
  const { set, sealedAt, files, head, steps, accepted } = plan;
  const bytes = files.reduce((sum, each) => sum + each.file.size, 0);
  const more = steps.length - MAX_STEPS;
  return [
    `Restore of the chain ${plan.node} from ${set}, sealed ${sealedAt} (${formatAge(sealedAt, now)}), by ${plan.client}`,
    ...formatTable([
      ['  vault', plan.vault],
      ['  manifest', plan.manifest],
      ['  files', `${files.length}, ${formatBytes(bytes)}`],
      ['  blocks', `0 to ${head.number}`],
      ['  head', head.hash],
      ...(genesis === undefined ? [] : [['  genesis', `${genesis}, changed for the import: same genesis hash`]]),
      ...accepted.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...renderSurvivors(plan.survivors ?? []),
    ...formatList(
      'Do not restore yet; `restore apply` refuses this plan, unless --accept names the hazard:',
      (plan.conflicts ?? []).map(({ hazard, why, remedy }) => `${hazard}: ${why}. ${remedy}`),
    ),
    ...formatList('Not in the files; get it from another place:', plan.notInFiles),
    ...formatList('Beware:', plan.hazards),
    '',
    'If the client is installed:',
    `  ${apply}`,
    ...formatCommands('By hand:', steps.slice(0, MAX_STEPS)),
    ...(more > 0 ? [`  … and ${more} more: \`steps\` in ${file} has them all`] : []),
    ...formatList('And afterwards:', plan.after),
    ...renderStart(plan.start),
    '',
    `Written to ${file}. Nothing has been changed.`,
  ];
}
