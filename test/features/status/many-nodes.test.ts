import { expect, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import type { ViewData } from '#features/console/contract.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { runDoctor } from '#features/doctor/doctor.ts';
import type { Context } from '#features/shared/context.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import { listVaultSets } from '#features/status/sets/list.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createSeqRange, mapNodes } from '#vault/access/concurrency.ts';
import { forwardVault } from '#vault/access/forward.ts';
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

async function backUpNodes(names: readonly string[], slots = ['one']): Promise<Context> {
  const fixture = {
    vault: folder.openVault(),
    keys: folder.keys,
    protocol: getProtocol('canton'),
    now: () => BACKED_UP_AT,
  };
  const components = [{ component: ComponentName.parse('participant'), role: 'participant' }];
  const participant = { status: 'known' as const, role: 'participant', identity: null, counters: [] };
  for (const [name, slot] of names.flatMap((each) => slots.map((slot) => [each, slot] as const)))
    await runToyBackup(fixture, slot, { node: NodeName.parse(name), protocol: 'canton', components }, { participant });

  const nodes = names.map((name) => SET_NODE.replace('toy-1', name).replace('/p"', `/${name}"`));
  return folder.load(nodes, { more: 'retention: { keepLast: 2 }' });
}

async function countRoundTrips(names: readonly string[]): Promise<Map<string, number>> {
  const ctx = await backUpNodes(names);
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

/** Reads the status, and records its requests. A listing omits the keys that `isHidden` accepts. */
async function recordStatus(ctx: Context, isThorough = false, isHidden = (_key: string, _requests: string[]) => false) {
  const near = await ctx.openVault();
  const requests: string[] = [];
  const vault: Vault = {
    ...forwardVault(near),
    get(key, limit) {
      requests.push(`get ${key}`);
      return near.get(key, limit);
    },
    stat: async (key) => (isHidden(key, requests) ? undefined : near.stat(key)),
    async *list(prefix, after = '') {
      requests.push(`list ${prefix} ${after}`);
      for await (const object of near.list(prefix, after)) if (!isHidden(object.key, requests)) yield object;
    },
  };
  const status = await createNetworkStatusReader({ ...ctx, openVault: async () => vault }, { isThorough })();
  return { requests, alarms: status.assessment.findings.flatMap(({ alarm }) => alarm ?? []), verdict: status.status };
}

test('`status` repeats no request, and lists short folders once for most nodes', async () => {
  const { requests, alarms } = await recordStatus(await backUpNodes(NAMES));

  expect(alarms).toEqual([]);
  expect(requests.filter((each, index) => requests.indexOf(each) !== index)).toEqual([]);
  expect(requests.filter((each) => each.startsWith('list drills/'))).toHaveLength(3);
});

test('only `status --check` reads every kept manifest', async () => {
  const ctx = await backUpNodes(NAMES.slice(0, 1), NAMES);
  const countManifests = async (isThorough: boolean) =>
    (await recordStatus(ctx, isThorough)).requests.filter((each) => /^get .*manifests\/\d+\.json/.test(each)).length;

  expect(await countManifests(false)).toBeLessThan(5);
  expect(await countManifests(true)).toBe(NAMES.length);
});

test.each([
  ['only its first listing lacks raises no alarm', 1, 'ON_TIME'],
  ['is really gone raises its alarm', Infinity, 'DAMAGED'],
])('a file that %s', async (_, staleListings, verdict) => {
  const isHidden = (key: string, requests: string[]) =>
    key.endsWith('participant.bin') && requests.filter((each) => /^list .*\/runs\//.test(each)).length <= staleListings;

  expect(await recordStatus(await backUpNodes(NAMES.slice(0, 1)), false, isHidden)).toMatchObject({ verdict });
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
