import { type FenceEvidence, formatStatement } from '#core/restore/takeover.ts';
import type { NodePreviewed, NodeRestored } from '#features/restore/contracts/results.ts';
import { formatTable, toKebabCase } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatSetValidNothingChangedLine } from './apply-databases.ts';
import { formatBulletSectionIfAny, formatCommandSectionIfAny } from './steps.ts';

const FENCE_TITLES: Readonly<Record<FenceEvidence['state'], string>> = {
  fenced: 'The old node cannot act with its keys any more:',
  active: 'Another node can still act with the same keys. `restore apply` refuses until it is stopped:',
  unproved: 'Nothing shows that the old node is stopped, so `restore apply` needs --fenced:',
};

export const formatNodeRestoreDryRun = ({ plan, fence }: NodePreviewed): string[] => [
  formatSetValidNothingChangedLine(plan),
  ...plan.components.flatMap(({ component, target }) =>
    target.kind === 'node' ? [`  ${component}: to be put into the node that runs at ${target.at}`] : [],
  ),
  ...formatBulletSectionIfAny(FENCE_TITLES[fence.state], [...fence.seen, ...fence.missing]),
];

export const renderRestoredNode = (
  { status, plan, components, fence, statement }: NodeRestored,
  render: RenderAdvice,
): string[] => [
  `${plan.node} is restored from ${plan.set}${status === 'incomplete' ? ', BUT SOMETHING IS MISSING' : ''}.`,
  ...components.flatMap(({ component, at, result }) => [
    `  ${component}, into the node at ${at}:`,
    ...formatTable(Object.entries(result).map(([key, text]) => [`    ${toKebabCase(key)}`, text])),
  ]),
  ...formatBulletSectionIfAny('Only the new node may send transactions:', [
    ...fence.seen,
    ...(statement === undefined ? [] : [`the old one is stopped, says ${formatStatement(statement)}`]),
  ]),
  ...formatBulletSectionIfAny('And afterwards:', plan.after.map(render)),
  ...formatCommandSectionIfAny('Then:', plan.deployment.start),
];
