import { expect, test } from '@jest/globals';
import type { Client } from '#protocols/ethereum/clients.ts';
import { findClientProcesses, parseProcessList } from '#protocols/ethereum/restore/client-process.ts';
import { formatProcessList } from '#test/support/chain/process-list.ts';
import { testTextWithDamage } from '#test/support/damage.ts';

test('the words of a process keep their spaces, line ends and empty values', () => {
  const argv = ['geth', '--identity', 'a b\nCmdline: c', '', 'ü'.repeat(100)];

  expect(parseProcessList(formatProcessList([['init'], argv], 7))).toMatchObject([
    { pid: 1 },
    { pid: 2, parent: 1, user: '7:7', argv },
  ]);
});

testTextWithDamage('a list of processes', formatProcessList([['sh'], ['geth', '--mine']], 0), (text) =>
  findClientProcesses('geth', parseProcessList(text)),
);

test.each<[Client, string[], string[]]>([
  ['geth', ['tini -- geth --mine', '/usr/bin/geth --http'], ['--http']],
  ['geth', ['geth --datadir db --syncmode snapshot', 'geth --exec 1 attach'], ['--datadir db --syncmode snapshot']],
  ['geth', ['sh start.sh', 'geth --datadir=/data init genesis.json'], []],
  ['besu', ['su besu -c besu', 'java -Xmx1g org.hyperledger.besu.Besu --logging INFO'], ['--logging INFO']],
  ['besu', ['besu --outer', 'java org.hyperledger.besu.Besu --inner'], ['--inner']],
  ['besu', ['java org.hyperledger.besu.Besu --data-path /data public-key export'], []],
])('the nodes of %s among %j have the arguments %j', (client, lines, expected) => {
  const processes = parseProcessList(
    formatProcessList(
      lines.map((line) => line.split(' ')),
      0,
    ),
  );

  expect(findClientProcesses(client, processes).map(({ args }) => args.join(' '))).toEqual(expected);
});
