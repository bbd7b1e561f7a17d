import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { ChainCheck } from '#features/restore/contracts/chain.ts';
import type { RenderAdvice } from '../../command.ts';
import { explainMonitor } from './apply-chain.ts';

export function formatChainCheck(
  { status, block, nodes }: ChainCheck,
  { saved }: ChainRestorePlan,
  render: RenderAdvice,
): string[] {
  const verdicts = {
    fits: `All checked nodes have reached block ${block}, and none has forked.`,
    forked: 'Stop: the nodes are on different branches.',
    behind: `Not yet: not all nodes show block ${block}. Do not produce blocks or send transactions.`,
    'not-compared': 'Unknown: not all nodes answer. Do not produce blocks or send transactions.',
  };
  const remedies = {
    'other-branch':
      'Stop all validators, and keep the directories. A new `ledgerhold restore plan` saves the blocks of each branch.',
    crashed:
      'Keep a crashed node from all peers, and let a new `ledgerhold restore plan` save its blocks. Then restore it into a new directory.',
    behind: `A node that is behind needs a peer that has the blocks${saved ? `, or the import of ${saved.file}` : ''}.`,
    unknown: 'Start the nodes that do not answer, or name the others with --rpc.',
  };
  const states = new Set<string>(nodes.map(({ state }) => state));
  const needed = Object.entries(remedies).flatMap(([state, remedy]) => (states.has(state) ? render(remedy) : []));
  return [verdicts[status], ...nodes.map(({ text }) => `  ${explainMonitor(text)}`), ...needed];
}
