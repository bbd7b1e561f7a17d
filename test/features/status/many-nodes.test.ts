import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { ViewData } from '#features/console/contract.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { runDoctor } from '#features/doctor/doctor.ts';
import type { Context } from '#features/shared/context.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { listVaultSets } from '#features/status/sets/list.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createSeqRange, mapNodes } from '#vault/access/concurrency.ts';
import { listFolderNames } from '#vault/access/listing.ts';
import { MAX_OPEN_REQUESTS, withRequestLimit } from '#vault/access/request-limit.ts';
import { createDistantVault } from '../../support/distant-vault.ts';
import { runToyBackup } from '../../support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const NAMES = createSeqRange(12).map((n) => `bank-${n + 10}`);

/** Each resolves to the nodes in the order of its output. */
const READERS: Record<string, (ctx: Context) => Promise<unknown>> = {
  status: async (ctx) => (await createNetworkStatusReader(ctx)()).nodes.map(({ node }) => node),
  list: async (ctx) => (await listVaultSets(ctx)).sets.map(({ id }) => id.split('/')[0]),
  'list --kept': async (ctx) => (await listVaultSets(ctx, { kept: true })).sets.map(({ id }) => id.split('/')[0]),
  doctor: async (ctx) =>
    (await runDoctor(ctx)).findings.filter(({ check }) => check.id === 'restorable').map(({ subject }) => subject),
  console: async (ctx) => {
    const { data } = await (await openVaultConsole(ctx, { allowActions: false })).readView('overview', {});
    return (data as ViewData<'overview'>).assessment.recovery.map(({ node }) => node);
  },
};

async function countRoundTrips(names: readonly string[]): Promise<Map<string, number>> {
  const fixture = {
    vault: folder.openVault(),
    keys: folder.keys,
    protocol: getProtocol('canton'),
    now: () => BACKED_UP_AT,
  };
  const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
  const participant = { status: 'known' as const, role: 'participant', identity: null, counters: [] };
  for (const name of names)
    await runToyBackup(fixture, 'one', { node: NodeName.parse(name), protocol: 'canton', components }, { participant });

  const nodes = names.map((name) => SET_NODE.replace('toy-1', name).replace('/p"', `/${name}"`));
  const ctx = await folder.load(nodes, { more: 'retention: { keepLast: 2 }' });
  const roundTrips = new Map<string, number>();
  for (const [command, read] of Object.entries(READERS)) {
    const { vault, counts } = createDistantVault(await ctx.openVault());
    expect(await read({ ...ctx, openVault: async () => vault })).toEqual(names);
    roundTrips.set(command, counts.roundTrips);
  }
  return roundTrips;
}

test('twelve nodes take at most three times the round trips of one, and keep their order', async () => {
  const one = await countRoundTrips(NAMES.slice(0, 1));
  const twelve = await countRoundTrips(NAMES);

  expect([...twelve].filter(([command, count]) => count > 3 * (one.get(command) ?? 0))).toEqual([]);
});

test('nested fan-outs share one limit, also while they read inside a listing', async () => {
  const { vault, counts } = createDistantVault(folder.openVault());
  await vault.putOnce('a/b', new Uint8Array());

  await mapNodes(NAMES, () =>
    mapConcurrent(createSeqRange(20), async () => {
      const limited = withRequestLimit(vault);
      for await (const { key } of limited.list('a/')) await Promise.all([limited.get(key), limited.stat(key)]);
    }),
  );

  expect(counts.mostAtOnce).toBe(MAX_OPEN_REQUESTS);
});

test.each([
  ['right', async () => NAMES, 4],
  ['wrong', async () => ['empty', ...NAMES.slice(0, -2)], 6],
  ['denied', () => Promise.reject(new VaultUnavailable('denied', 'Allow it.')), 13],
])('a %s guess of folder names changes only the round trips', async (_, guessFolders, roundTrips) => {
  const { vault, counts } = createDistantVault(folder.openVault());
  for (const name of NAMES) await vault.putOnce(`sets/${name}/file`, new Uint8Array());

  expect(await listFolderNames({ ...vault, guessFolders }, 'sets')).toEqual(NAMES);
  expect(counts.roundTrips).toBe(roundTrips);
});
