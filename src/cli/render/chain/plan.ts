import { formatCount } from '#core/text/format-count.ts';
import { formatSeconds, formatTable } from '#features/shared/format.ts';
import type { ChainBackupPlan } from '#features/status/plan/plan.ts';

export function formatChainPlan({
  node,
  everySeconds,
  next,
  storedKeys,
  isDefaultAgreement,
}: ChainBackupPlan): string[] {
  const { name, client, agreement, confirmations, blocksPerFile, compression, validators } = node;
  const who = validators.map((each) => each.name).join(', ');
  const count = isDefaultAgreement && agreement !== 'all' ? `a quorum (at most ${agreement})` : agreement;
  const every = formatSeconds(everySeconds);
  const from = node.at === undefined ? '' : ` from ${node.at}`;
  return [
    '',
    `${name}  chain, ${client}`,
    ...formatTable([
      ['  up to', `the newest block on which the monitor node agrees with ${count} of these validators: ${who}`],
      ...(confirmations === 0 ? [] : [['  wait', `until a block is ${confirmations} blocks below the newest`]]),
      ['  export', `and verify from block ${next} on, at most ${blocksPerFile} blocks in a file (${compression})`],
      ['  keys', describeKeys(node, storedKeys)],
      ['  every', `${every}${from}, so a restore loses at most ${every} of blocks, plus the time that a backup takes`],
    ]),
  ];
}

function describeKeys({ restore }: ChainBackupPlan['node'], storedKeys: number): string {
  const { keyFile, keySecrets = [], keyKeptElsewhere } = restore ?? {};
  const stored =
    storedKeys === 0 ? 'no backup has a validator’s key' : `the backups have ${formatCount(storedKeys, 'key')}`;

  const sources = keyFile === undefined ? [] : [keyFile];
  if (keySecrets.length > 0) sources.push(formatCount(keySecrets.length, 'secret'));
  if (sources.length > 0) return `${stored}; each backup stores what has changed in ${sources.join(' and ')}`;

  if (keyKeptElsewhere === true) return `${stored}; you keep your own elsewhere`;
  return `${stored}; to store keys, set \`restore.keyFile\` or \`restore.keySecrets\``;
}
