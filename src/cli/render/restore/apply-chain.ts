import { describeGenesisUse } from '#core/chain/genesis-use.ts';
import type { ChainRestorePlan, Survivor } from '#core/restore/chain-plan.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { ChainPreviewed, ChainRestored } from '#features/restore/contracts/results.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

export const formatChainRestoreDryRun = ({ plan, datadir, survivors }: ChainPreviewed): string[] => [
  `Dry run: the signed records of ${plan.set} are valid, and the client is installed. Nothing was changed.`,
  `A restore would import ${formatCount(plan.files.length, 'file')}, blocks 0 to ${plan.head.number}, into ${datadir}. The files are verified during the restore.`,
  ...formatSurvivors(survivors),
];

const PRIVATE_STATE_ROWS: Readonly<Record<ChainRestored['privateState'], readonly string[][]>> = {
  none: [],
  restored: [['  private state', 'built from the payloads that Tessera has']],
  'left-out': [['  private state', 'none: to get it, restore into a new directory while Tessera runs']],
  'not-checked': [['  private state', 'built, but not checked']],
};

export function renderRestoredChain(result: ChainRestored, render: RenderAdvice): string[] {
  const { plan, datadir, head, privateState, start } = result;
  return [
    `${plan.node} is restored from ${plan.set} into ${datadir}, up to block ${head.number}${privateState === 'left-out' ? ', without private state' : ''}.`,
    ...formatTable([
      ...(result.genesisUse ?? []).map((use) => ['  imported', describeGenesisUse(use)]),
      ...PRIVATE_STATE_ROWS[privateState],
      ...result.conflicts.map(({ hazard, why }) => ['  accepted', `${hazard}: ${why}`]),
    ]),
    ...formatBulletSectionIfAny('Before you start the node:', listPreparations(plan, result.after.map(render))),
    ...(hasNetworkGrown(result)
      ? [...formatNodeStartCommands({ join: start.join, network: [] }), '', render(IF_HALTED)]
      : [...formatSurvivors(result.survivors), ...formatNodeStartCommands(start)]),
  ];
}

const IF_HALTED = 'If the network has halted, start no node yet: read docs/protocols/ethereum.md first.';

/** A node has got new blocks since the plan was made, so the steps for a halted network are probably not needed. */
const hasNetworkGrown = ({ plan, survivors }: ChainRestored): boolean =>
  survivors.some(({ name, kind, state, head = 0 }) => {
    const before = plan.survivors?.find((each) => each.name === name)?.head ?? head;
    return kind === 'node' && state === 'ahead' && head > before;
  });

const listPreparations = ({ notInFiles }: ChainRestorePlan, after: readonly string[]): string[] =>
  notInFiles.map((each) => `The backup does not have ${each}.`).concat(after);

export const explainMonitor = (text: string): string =>
  text.replace(/^the monitor /, 'the monitor (the node that backups read from) ');

export function formatSurvivors(survivors: readonly Survivor[]): string[] {
  const lines = survivors.map(({ text }) => explainMonitor(text));
  return formatBulletSectionIfAny(
    'Other nodes and copies of the chain, compared with the backup:',
    lines.length > 0 ? lines : ['none was compared: any of them may have newer blocks'],
  );
}

const formatNodeStartCommands = (start: ChainRestorePlan['start']): string[] => [
  ...formatCommandSectionIfAny('If the network still produces blocks:', start?.join ?? []),
  ...formatCommandSectionIfAny('If the network has halted or is lost:', start?.network ?? []),
];
