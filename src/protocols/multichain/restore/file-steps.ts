import type { Manifest } from '#core/sets/manifest.ts';

/**
 * Lists the manual steps for a component that `restore --only` has written to a file. Every component contains keys,
 * and a node that gets them starts mining immediately, from whatever block it has.
 */
export function listManualStepsForRestoredFile(component: string, facts: Manifest['facts']): readonly string[] {
  const cli = `multichain-cli ${facts['keys.chain'] ?? 'CHAIN'}`;
  const [height, hash] = facts['keys.block']?.split(' ') ?? [];
  const hasBlock =
    hash === undefined
      ? 'its `getbestblockhash` matches theirs'
      : `\`${cli} getblockhash ${height}\` prints ${hash} (or, if a race between miners has replaced that block, the same hash as on all of them)`;
  const resume = `Run \`${cli} resume mining\` only when no other node works with these keys, \`${cli} getblockcount\` is as high as on every surviving node, and ${hasBlock}. A node that mines from an older block can replace confirmed transactions.`;
  if (component === 'state') return ['It has the node’s private keys. Start the node with -paused=4.', resume];
  if (component === 'wallet-file') {
    return [
      'It has the node’s private keys. If you use it as a node’s wallet.dat, start that node with -paused=4 -rescan=1.',
      resume,
    ];
  }
  return [
    'It has the private keys unencrypted: remove it when you are done.',
    `Before a node gets one of them, run \`${cli} pause mining\` there, or start it with -paused=4.`,
    resume,
  ];
}
