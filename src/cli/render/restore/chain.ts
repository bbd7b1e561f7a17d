import type { ChainRestorePlan, Conflict, Survivor } from '../../../core/restore/chain-plan.ts';
import type { PrivateState, RestoredChain } from '../../../features/restore/apply/chain/restore.ts';
import type { ChainPlanResult } from '../../../features/restore/chain-plan.ts';
import { formatAge, formatBytes, formatTable } from '../../../features/shared/format.ts';
import { commands, list } from './steps.ts';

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
    ...list(
      'Do not restore yet; `restore apply` refuses this plan, unless --accept names the hazard:',
      (plan.conflicts ?? []).map(({ hazard, why, remedy }) => `${hazard}: ${why}. ${remedy}`),
    ),
    ...list('Not in the files; get it from another place:', plan.notInFiles),
    ...list('Beware:', plan.hazards),
    '',
    'If the client is installed:',
    `  ${apply}`,
    ...commands('By hand:', steps.slice(0, MAX_STEPS)),
    ...(more > 0 ? [`  … and ${more} more: \`steps\` in ${file} has them all`] : []),
    ...list('And afterwards:', plan.after),
    ...renderStart(plan.start),
    '',
    `Written to ${file}. Nothing has been changed.`,
  ];
}

export const chainPreviewText = (plan: ChainRestorePlan, datadir: string, survivors: readonly Survivor[]): string[] => [
  `The history of ${plan.node} is sound up to ${plan.set}, and its client is installed. Nothing was changed.`,
  `A restore would import ${plan.files.length} files, blocks 0 to ${plan.head.number}, into ${datadir}. Their bytes were not read yet.`,
  ...renderSurvivors(survivors),
];

export interface ChainApplied extends RestoredChain {
  readonly set: string;
  readonly datadir: string;
  readonly notInFiles: readonly string[];
  readonly after: readonly string[];
  readonly survivors: readonly Survivor[];
  /** Those that were accepted. */
  readonly conflicts: readonly Conflict[];
  readonly start: ChainRestorePlan['start'];
}

const PRIVATE_STATE: Readonly<Record<PrivateState, readonly string[][]>> = {
  none: [],
  restored: [['  private state', 'built from the payloads that Tessera has']],
  'left-out': [['  private state', 'none: to get it, restore into a new directory while Tessera runs']],
};

export function chainAppliedText(node: string, applied: ChainApplied): string[] {
  const { set, datadir, head, privateState } = applied;
  return [
    `${node} is restored from ${set} into ${datadir}${privateState === 'left-out' ? ', without private state' : ''}.`,
    ...formatTable([
      ['  head', `${head.number}, ${head.hash}`],
      ['  state root', head.stateRoot],
      ['  said by', head.client],
      ...PRIVATE_STATE[privateState],
      ...applied.conflicts.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...renderSurvivors(applied.survivors),
    ...list('Still missing; get it from another place:', applied.notInFiles),
    ...list('And then:', applied.after),
    ...renderStart(applied.start),
  ];
}

function renderSurvivors(survivors: readonly Survivor[]): string[] {
  const lines = survivors.map(({ text }) => text);
  return list(
    'Other nodes and copies:',
    lines.length > 0 ? lines : ['none was compared: any of them may have newer blocks'],
  );
}

const renderStart = (start: ChainRestorePlan['start']): string[] => [
  ...commands('If the network still makes blocks:', start?.join ?? []),
  ...commands('If the network stands still or is lost:', start?.network ?? []),
];
