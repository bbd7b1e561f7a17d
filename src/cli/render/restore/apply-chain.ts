import { formatCount } from '../../../core/format-count.ts';
import type { ChainRestorePlan, Survivor } from '../../../core/restore/chain-plan.ts';
import type { ChainPreviewed, ChainRestored } from '../../../features/restore/apply/targets/results.ts';
import { formatTable } from '../../../features/shared/format.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

export const formatChainRestoreDryRun = ({ plan, datadir, survivors }: ChainPreviewed): string[] => [
  `The history of ${plan.node} is valid up to ${plan.set}, and its client is installed. Nothing was changed.`,
  `A restore would import ${formatCount(plan.files.length, 'file')}, blocks 0 to ${plan.head.number}, into ${datadir}. The files are verified during the restore.`,
  ...formatSurvivors(survivors),
];

const PRIVATE_STATE_ROWS: Readonly<Record<ChainRestored['privateState'], readonly string[][]>> = {
  none: [],
  restored: [['  private state', 'built from the payloads that Tessera has']],
  'left-out': [['  private state', 'none: to get it, restore into a new directory while Tessera runs']],
};

export function renderRestoredChain(result: ChainRestored): string[] {
  const { plan, datadir, head, privateState } = result;
  return [
    `${plan.node} is restored from ${plan.set} into ${datadir}${privateState === 'left-out' ? ', without private state' : ''}.`,
    ...formatTable([
      ['  head', `${head.number}, ${head.hash}`],
      ['  state root', head.stateRoot],
      ['  client', head.client],
      ...PRIVATE_STATE_ROWS[privateState],
      ...result.conflicts.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...formatSurvivors(result.survivors),
    ...formatBulletSectionIfAny('Still missing; get it from another place:', plan.notInFiles),
    ...formatBulletSectionIfAny('And then:', result.after),
    ...formatNodeStartCommands(result.start),
  ];
}

export function formatSurvivors(survivors: readonly Survivor[]): string[] {
  const lines = survivors.map(({ text }) => text);
  return formatBulletSectionIfAny(
    'Other nodes and copies:',
    lines.length > 0 ? lines : ['none was compared: any of them may have newer blocks'],
  );
}

export const formatNodeStartCommands = (start: ChainRestorePlan['start']): string[] => [
  ...formatCommandSectionIfAny('If the network still produces blocks:', start?.join ?? []),
  ...formatCommandSectionIfAny('If the network has halted or is lost:', start?.network ?? []),
];
