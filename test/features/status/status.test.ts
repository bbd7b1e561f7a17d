import { writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { StatusJson, toStatusJson } from '../../../src/features/status/network/json.ts';
import { readNetworkStatus } from '../../../src/features/status/network/status.ts';
import { getManifestKey } from '../../../src/vault/layout.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { CHAIN_NODE_CONFIG, SEALED_AT, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

test('a node is on time for one and a half periods after its last set, and then overdue', async () => {
  expect((await readNetworkStatus(await folder.load([SET_NODE]))).status).toBe('NO_SETS');
  await folder.sealSet('one');
  const result = await readNetworkStatus(await folder.load([SET_NODE], { hours: 6 }));
  expect(result).toMatchObject({
    status: 'ON_TIME',
    nodes: [{ node: 'toy-1', kept: 1, overdue: false, rpoSeconds: { app: 21_600, ledger: 21_600 } }],
  });
  assertMatchesSchema(StatusJson, toStatusJson(result));
  const later = await readNetworkStatus(await folder.load([SET_NODE], { hours: 7 }));
  expect(later).toMatchObject({ status: 'OVERDUE', nodes: [{ overdue: true }] });
});

test('a damaged manifest is reported, with the set before it as the last one', async () => {
  await folder.sealSet('one');
  await folder.sealSet('two');
  await writeFile(folder.resolve(`vault/${getManifestKey('toy-1', 2)}`), '{');
  const result = await readNetworkStatus(await folder.load([SET_NODE]));
  expect(result).toMatchObject({ status: 'DAMAGED', nodes: [{ last: { value: { seq: 1 } } }] });
  assertMatchesSchema(StatusJson, toStatusJson(result));
});

test('a chain has its files and the age of its recovery point', async () => {
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => SEALED_AT };
  await (await createHistoryRunner(place, 5)).run('one');
  const result = await readNetworkStatus(await folder.load([CHAIN_NODE_CONFIG]));
  expect(result).toMatchObject({ status: 'ON_TIME', chains: [{ files: 2, unfinished: false, rpoSeconds: 3600 }] });
  assertMatchesSchema(StatusJson, toStatusJson(result));
});

test('a node that is backed up every second may lose a minute', async () => {
  const { assessment } = await readNetworkStatus(await folder.load([SET_NODE.replace('4 hours', '1 second')]));
  expect(assessment.recovery).toMatchObject([{ maxLossSeconds: 60 }]);
});
