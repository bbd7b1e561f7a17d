import { defineError } from '../../../core/errors.ts';
import { FORK_CAUTION, type Tip } from '../chain.ts';

const formatCatchUpRemedy = (chain: string): string =>
  `Keep its mining paused (\`multichain-cli ${chain} pause mining\`), but do not pause \`incoming\`. Connect it to a node that is ahead (\`multichain-cli ${chain} addnode HOST:PORT onetry\`), wait until \`getblockcount\` is the same on both, and run this again.`;

const formatForkRemedy = (chain: string, { height, hash }: Tip): string =>
  `${FORK_CAUTION} Stop this node, and restore into one where \`multichain-cli ${chain} getblockhash ${height}\` prints ${hash}, or into a new one that joins such a node.`;

export const SetBlockMissing = defineError(
  'SetBlockMissing',
  'refused',
  (node: string, chain: string, block: Tip, found: number | 'forked') => [
    `${node} ${found === 'forked' ? 'is on another branch' : `is at block ${found}`}, and lacks block ${block.height} of the backup: with the keys it could mine a branch that replaces confirmed transactions; nothing was imported`,
    `${found === 'forked' ? formatForkRemedy(chain, block) : formatCatchUpRemedy(chain)} Only if no surviving node has that block, write \`lostBlock: '${block.hash}'\` into the node’s config.`,
  ],
);

export const SurvivorForked = defineError('SurvivorForked', 'refused', (comparison: string) => [
  `${comparison}: with the keys it could mine a branch that replaces confirmed transactions; nothing was imported`,
  `${FORK_CAUTION} Find out which branch has the transactions that must stay, and restore into a node of that one. Stop the nodes of the other branch, and start them in new data folders.`,
]);

export const SurvivorAhead = defineError('SurvivorAhead', 'refused', (comparison: string, chain: string) => [
  `${comparison}: with the keys it could mine a branch that replaces confirmed transactions; nothing was imported`,
  formatCatchUpRemedy(chain),
]);
