import type { RestorePlan } from '../../../core/restore/plan.ts';
import { type FenceEvidence, formatStatement, type Statement } from '../../../core/restore/takeover.ts';
import { isIncomplete, type PutBack } from '../../../features/restore/apply/running-node.ts';
import { formatTable } from '../../../features/shared/format.ts';
import { commands, list } from './steps.ts';

/** What a plan for a running node would do. */
export const soundText = ({ set, components }: RestorePlan, fence: FenceEvidence): string[] => [
  `${set} is sound. Nothing has been changed.`,
  ...components.flatMap(({ component, target }) =>
    target.kind === 'node' ? [`  ${component}: to be put into the node that runs at ${target.at}`] : [],
  ),
  ...fenceText(fence),
];

const FENCES: Readonly<Record<FenceEvidence['state'], string>> = {
  fenced: 'The old node cannot act with its keys any more:',
  active: 'Another node can still act with the same keys. `restore apply` refuses until it is stopped:',
  unproved: 'Nothing proves that the old node is stopped, so `restore apply` needs --fenced:',
};

const fenceText = ({ state, seen, missing }: FenceEvidence): string[] => list(FENCES[state], [...seen, ...missing]);

export const putBackText = (
  { node, set, deployment, after }: RestorePlan,
  taken: readonly PutBack[],
  { seen }: FenceEvidence,
  statement: Statement | undefined,
): string[] => [
  `${node} is restored from ${set}${isIncomplete(taken) ? ', BUT SOMETHING IS MISSING' : ''}.`,
  ...taken.flatMap(({ component, at, result }) => [
    `  ${component}, into the node at ${at}:`,
    ...formatTable(Object.entries(result).map(([name, text]) => [`    ${name}`, text])),
  ]),
  ...list('Only the new node may send:', [
    ...seen,
    ...(statement === undefined ? [] : [`the old one is stopped, says ${formatStatement(statement)}`]),
  ]),
  ...list('And afterwards:', after),
  ...commands('Then:', deployment.start),
];
