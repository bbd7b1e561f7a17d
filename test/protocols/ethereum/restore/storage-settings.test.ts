import { expect, test } from '@jest/globals';
import type { Client } from '#protocols/ethereum/clients.ts';
import {
  listStorageDifferences,
  readImportSettings,
  readStorageSettings,
} from '#protocols/ethereum/restore/storage-settings.ts';

const toOptions = (line: string) => ({ args: line.split(' ').filter(Boolean), environment: {} });

test.each<[Client, string, string, string, string[]]>([
  ['besu', '--data-storage-format=forest', '--profile=ENTERPRISE', '', []],
  ['besu', '', '--data-storage-format=BONSAI', '', []],
  ['besu', '', '', 'data-storage-format="FOREST"', []],
  ['besu', '--profile PRIVATE', '', '', ['--data-storage-format']],
  ['besu', '', '--data-storage-format=FOREST', 'profile="ENTERPRISE"', ['--data-storage-format']],
  ['geth', '--state.scheme=path --db.engine=pebble --gcmode=full', '', '', []],
  ['geth', '', '--state.scheme=hash --gcmode=archive', '', []],
  ['geth', '--state.scheme=hash --db.engine leveldb', '', '', ['--state.scheme', '--db.engine']],
  ['geth', '', '', '[Eth]\nNoPruning=true', ['--gcmode']],
  ['geth', '', '', '[Node]\nDBEngine="leveldb"', []],
  ['geth', '--db.engine=pebble', '', '[Node]\nDBEngine="leveldb"', ['--db.engine']],
  ['geth', '--history.state=0', '', '', ['--history.state']],
  ['geth', '--history.state=1000', '', '', []],
  ['quorum', '', '--datadir.ancient=/old', '', ['--datadir.ancient']],
])('%s with %j, an import with %j and the config file %j differ in %j', (client, node, imported, config, flags) => {
  const ofNode = readStorageSettings(client, toOptions(node), config);
  const ofImport = readImportSettings(client, toOptions(imported), config);

  expect(listStorageDifferences(ofNode, ofImport, '1.17.8').map(({ flag }) => flag)).toEqual(flags);
});
