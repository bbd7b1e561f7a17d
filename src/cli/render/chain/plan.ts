import { formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { ChainBackupPlan } from '../../../features/status/plan/plan.ts';

export function formatChainPlan({ node, everySeconds, next }: ChainBackupPlan): string[] {
  const { name, client, agreement, confirmations, blocksPerFile, compression, validators } = node;
  const who = validators.map((each) => each.name).join(', ');
  const needed = agreement === 'all' ? 'all of' : `${agreement} of`;
  const every = formatSeconds(everySeconds);
  const from = node.at === undefined ? '' : ` from ${node.at}`;
  return [
    '',
    `${name}  chain, ${client}`,
    ...formatTable([
      ['  up to', `the newest block on which the monitor node agrees with ${needed} these validators: ${who}`],
      ...(confirmations === 0 ? [] : [['  wait', `until a block is ${confirmations} blocks below the newest`]]),
      ['  export', `and verify from block ${next} on, at most ${blocksPerFile} blocks in a file (${compression})`],
      ['  every', `${every}${from}, so a restore loses at most ${every} of blocks, plus the time that a backup takes`],
    ]),
  ];
}
