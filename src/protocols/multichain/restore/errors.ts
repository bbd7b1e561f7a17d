import { defineError } from '#core/errors.ts';
import { FORK_CAUTION, type Tip } from '../chain.ts';

const formatCatchUpRemedy = (chain: string): string =>
  `Keep its mining paused (\`multichain-cli ${chain} pause mining\`), but do not pause \`incoming\`. Connect it to a node that is ahead (\`multichain-cli ${chain} addnode HOST:PORT onetry\`), wait until \`getblockcount\` is the same on both, and run this again.`;

const formatForkRemedy = (chain: string, { height, hash }: Tip): string =>
  `${FORK_CAUTION} Stop this node, and restore into one where \`multichain-cli ${chain} getblockhash ${height}\` prints ${hash}, or into a new one that joins such a node.`;

const formatLostBlockRemedy = ({ hash }: Tip): string =>
  `Only if no surviving node has that block, write \`lostBlock: '${hash}'\` into the node’s config.`;

/** `found`: the node's height if it is behind. `differs`: the backup cannot tell another branch from a lost race. */
export const SetBlockMissing = defineError(
  'SetBlockMissing',
  'refused',
  (node: string, chain: string, block: Tip, found: number | 'forked' | 'differs') => {
    const risk = 'with the keys it could mine a branch that replaces confirmed transactions; nothing was imported';
    if (found === 'differs')
      return [
        `${node} has another block ${block.height} than the backup. Either the backup’s newest blocks were replaced, or the node is on another branch, and ${risk}`,
        `Run \`multichain-cli ${chain} getblockhash ${block.height}\` on every surviving node. If one prints ${block.hash}, do not connect the two nodes: restore into that one, or into a new node that joins it. ${formatLostBlockRemedy(block)}`,
      ];

    const isForked = found === 'forked';
    return [
      `${node} ${isForked ? 'is on another branch' : `is at block ${found}`}, and lacks block ${block.height} of the backup: ${risk}`,
      `${isForked ? formatForkRemedy(chain, block) : formatCatchUpRemedy(chain)} ${formatLostBlockRemedy(block)}`,
    ];
  },
);

export const SetBlocksReplaced = defineError('SetBlocksReplaced', 'refused', (node: string, block: Tip) => [
  `the newest blocks of the backup, up to block ${block.height}, were replaced on ${node}, as after a race between miners, and no configured peer confirms its chain; nothing was imported`,
  `Add another running node of the chain to \`peers\` in the config, wait until it has block ${block.height}, and run this again. ${formatLostBlockRemedy(block)}`,
]);

export const SurvivorForked = defineError('SurvivorForked', 'refused', (comparison: string) => [
  `${comparison}: with the keys it could mine a branch that replaces confirmed transactions; nothing was imported`,
  `${FORK_CAUTION} Find out which branch has the transactions that must stay, and restore into a node of that one. Stop the nodes of the other branch, and start them in new data folders.`,
]);

export const SurvivorAhead = defineError('SurvivorAhead', 'refused', (comparison: string, chain: string) => [
  `${comparison}: with the keys it could mine a branch that replaces confirmed transactions; nothing was imported`,
  formatCatchUpRemedy(chain),
]);
