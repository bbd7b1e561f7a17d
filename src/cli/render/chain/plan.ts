import { formatSeconds, formatTable } from '../../../features/shared/format.ts';
import type { ChainBackupPlan } from '../../../features/status/plan/plan.ts';

export function formatChainPlan({ node, everySeconds, next }: ChainBackupPlan): string[] {
  const { name, client, agreement, confirmations, blocksPerFile, compression, validators } = node;
  const who = validators.map((each) => each.name).join(', ');
  const needed = agreement === 'all' ? 'all of' : `${agreement} of`;
  const every = formatSeconds(everySeconds);
  return [
    '',
    `${name}  chain, ${client}`,
    ...formatTable([
      ['  agree', `the highest block where ${needed} ${who} have the same hash as the monitor`],
      ...(confirmations === 0 ? [] : [['  wait', `${confirmations} blocks below the monitor’s height`]]),
      [
        '  export',
        `from block ${next} on, each verified, in files of ${blocksPerFile} blocks at most (${compression})`,
      ],
      ['  sign', 'records, evidence and manifest, in a separate history'],
      ['  every', `${every}: at most the blocks of the last ${every} and of one run are in no file (RPO)`],
    ]),
  ];
}
