import { expect, test } from '@jest/globals';
import type { SetNode } from '#config/nodes.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Context } from '#features/shared/context.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const toUrl = (database: string, host = 'db') => `postgres://${host}:5432/${database}`;

const UNCHANGED = {
  /** Of the participant's database, which is empty without one. */
  identity: null as string | null,
  appHost: 'db',
  /** Of the backup's node. */
  standing: 'retired',
};
let site = UNCHANGED;

await replaceExports('vault/sets/config-facts', {
  readSourceAddressesFromReceipts: async () => new Map(['app', 'participant'].map((name) => [name, toUrl(name)])),
});
await replaceExports('features/shared/databases/database-readers', {
  openLiveDatabases: () => new Map([['participant', { readPositions: async () => ({}) }]]),
});
await replaceExports('features/shared/inventory/retired-nodes', {
  createStandingReader: () => async () => site.standing,
});
await replaceExports('features/restore/shared/prepare-stopped', {
  prepareNodeWithCapturedNameFallback: async () => ({
    node: {
      node: { name: 'acme' },
      components: [{ component: 'participant', role: 'participant' }],
      protocol: { positions: { read: () => ({ status: 'known', identity: site.identity }) } },
      databases: new Map([
        ['app', { url: toUrl('app', `u@${site.appHost}`) }],
        ['participant', { url: toUrl('participant', 'u@db') }],
      ]),
    },
  }),
});
const { isSameSetNode } = await import('#features/restore/survey/same-node.ts');

const ctx = { openVault: async () => {}, config: { nodes: [] } } as unknown as Context;

/** The identities are by role, which is also the component's name. */
const buildBackup = (identities: Record<string, string>) =>
  ({
    components: Object.keys(identities).map((role) => ({ component: role, role })),
    facts: Object.fromEntries(Object.entries(identities).map(([role, id]) => [`${role}.identity`, id])),
  }) as unknown as Manifest;

test.each([
  ['has lost a component', { participant: 'PAR::one' }, true],
  ['shares only one identity', { participant: 'PAR::one', mediator: 'MED::two' }, false],
])('whether a backup is of a node that %s', async (_, identities, isSame) => {
  const backup = buildBackup({ participant: 'PAR::one', mediator: 'MED::one' });

  expect(await isSameSetNode(ctx, {} as SetNode, backup, buildBackup(identities))).toBe(isSame);
});

test.each<[string, Partial<typeof UNCHANGED>, boolean]>([
  ['and is empty', {}, true],
  ['but has another identity', { identity: 'PAR::two' }, false],
  ['only with one of its databases', { appHost: 'other' }, false],
  ['as is the node of another machine', { standing: 'elsewhere' }, false],
])('whether a backup is of a node that is at the same address %s', async (_, change, isSame) => {
  site = { ...UNCHANGED, ...change };
  const backup = buildBackup({ participant: 'PAR::one' });

  expect(await isSameSetNode(ctx, {} as SetNode, backup, undefined)).toBe(isSame);
});
