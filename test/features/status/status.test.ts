import { readFile, writeFile } from 'node:fs/promises';
import { expect, jest, test } from '@jest/globals';
import { MemberId } from '#core/members/members.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import type { Context } from '#features/shared/context.ts';
import { StatusJson, toStatusJson } from '#features/status/network/json.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { getDrillKey, getManifestKey } from '#vault/layout/layout.ts';
import { updateMember } from '#vault/members/members.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { BACKED_UP_AT, CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const readNetworkStatus = (ctx: Context) => createNetworkStatusReader(ctx)();

const folder = useStatusFolder();

test('status shows a node as overdue once its last backup is older than 1.5 backup intervals', async () => {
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

test('status reports a backup with a damaged manifest, and shows the one before it as the latest', async () => {
  await folder.sealSet('one');
  await folder.sealSet('two');
  await writeFile(folder.resolve(`vault/${getManifestKey('toy-1', 2)}`), '{');
  const result = await readNetworkStatus(await folder.load([SET_NODE]));
  expect(result).toMatchObject({ status: 'DAMAGED', nodes: [{ last: { value: { seq: 1 } } }] });
  assertMatchesSchema(StatusJson, toStatusJson(result));
});

test.each([
  ['cut off', () => '{'],
  ['changed to say that it passed', (text: string) => text.replace('"failed"', '"passed"')],
])('status warns that a restore test’s stored result is unreadable if it was %s', async (_, change) => {
  await folder.sealSet('one');
  const at = BACKED_UP_AT.toISOString();
  const about = {
    format: 'ledgerhold/drill/1',
    network: 'toy-net',
    node: 'toy-1',
    set: 'toy-1/1',
    manifest: 'a'.repeat(64),
  };
  const result = { startedAt: at, endedAt: at, outcome: 'failed', steps: [], rtoMilliseconds: 0 };
  await recordDrill(folder.openVault(), folder.keys.signer, { ...about, ...result } as unknown as DrillRecord);
  const file = folder.resolve(`vault/${getDrillKey('toy-1', 1)}`);
  await writeFile(file, change(await readFile(file, 'utf8')));
  const { assessment } = await readNetworkStatus(await folder.load([SET_NODE]));
  const message = expect.stringContaining('drills/toy-1/00000001.json is unreadable');
  expect(assessment.findings).toContainEqual(
    expect.objectContaining({ id: 'restore-test', severity: 'warn', message }),
  );
});

test('a chain’s loss counts from the agreement on its last block, not from the end of a slow export', async () => {
  const finishedAt = new Date(BACKED_UP_AT.getTime() + 1_800_000);
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => finishedAt };
  await (await createHistoryRunner(place, 5, { now: () => BACKED_UP_AT })).run('one');

  const { chains, status } = await readNetworkStatus(await folder.load([CHAIN_NODE_CONFIG]));

  expect(status).toBe('ON_TIME');
  expect(chains).toMatchObject([{ rpoSeconds: 3600, recovery: { lossSeconds: 3600 } }]);
});

test('status shows how many backup files a chain has, and how much recent data would be lost', async () => {
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => BACKED_UP_AT };
  await (await createHistoryRunner(place, 5)).run('one');
  const result = await readNetworkStatus(await folder.load([CHAIN_NODE_CONFIG]));
  expect(result).toMatchObject({ status: 'ON_TIME', chains: [{ files: 2, unfinished: false, rpoSeconds: 3600 }] });
  assertMatchesSchema(StatusJson, toStatusJson(result));
});

test('status reads each node, chain and consortium member from the vault only once', async () => {
  await folder.sealSet('one');
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => BACKED_UP_AT };
  await (await createHistoryRunner(place, 5)).run('one');
  const ctx = await folder.load([SET_NODE, CHAIN_NODE_CONFIG]);
  const vault = await ctx.openVault();
  await updateMember({ vault, clock: ctx.clock, network: ctx.config.network, by: 'a test' }, MemberId.parse('bank-a'), {
    what: 'register',
    destination: { kind: 'folder', path: folder.resolve('bank-a') },
  });
  const spies = [jest.spyOn(vault, 'get'), jest.spyOn(vault, 'list')];
  expect(await readNetworkStatus(ctx)).toMatchObject({ nodes: [{ kept: 1 }], chains: [{ files: 2 }], members: [{}] });
  const requested = spies.flatMap(({ mock }) => mock.calls.map(([key]) => key));
  const once = ['takeovers/toy-1/', 'chain/consortium/records/', 'members/bank-a/00000001.json'];
  expect(requested.filter((key) => once.includes(key)).sort()).toEqual(once.sort());
});

test('the default limit on data loss is one minute for a node that is backed up every second', async () => {
  const { assessment } = await readNetworkStatus(await folder.load([SET_NODE.replace('4 hours', '1 second')]));
  expect(assessment.recovery).toMatchObject([{ maxLossSeconds: 60 }]);
});
