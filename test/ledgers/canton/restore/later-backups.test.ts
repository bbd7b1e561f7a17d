import { expect, test } from '@jest/globals';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { canton } from '#protocols/canton/canton.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import { BEFORE_ROTATION, backUp, ROTATED, SEQUENCER } from '#test/support/sets/rotated-participant.ts';

let newest: Manifest;
await replaceExports('vault/sets/newest', { findNewestManifest: async () => newest });
const { checkCantonVersion } = await import('#ledgers/canton/restore/canton-version.ts');
const { listRefusals } = await import('#ledgers/canton/restore/refusals.ts');

const config = { nodes: [{ name: 'sync', protocol: 'canton', components: { sequencer: {} } }] };
const source = { ctx: { findConfig: () => ({ config }) } } as unknown as StepSource;
const CANTON_3_6 = { 'participant.schema.version': '6.9' };

function restoreFrom(manifest: Manifest, protocol = canton): RecoveredNode {
  const parts = [{ component: 'participant', role: 'participant' }];
  const sets = [{ manifest, plan: { components: parts } }];
  return { name: 'bank', protocol, parts, sets } as unknown as RecoveredNode;
}

async function checkVersion(version: Record<string, string>, isDump = false) {
  const backup = await backUp(ROTATED, { isDump, facts: { ...CANTON_3_6, ...version } });
  const { facts, version: steps } = await checkCantonVersion(source, restoreFrom(backup));
  return [facts.length, steps.map(({ id }) => id)];
}

test.each([{ 'participant.server': '14.19' }, { 'participant.engine': 'aurora-postgresql 14.9' }])(
  'a snapshot of PostgreSQL 14 is told, and asked about once the node runs Canton 3.8: %j',
  async (version) => {
    newest = await backUp(ROTATED, { facts: CANTON_3_6 });
    expect(await checkVersion(version)).toEqual([1, []]);

    newest = await backUp(ROTATED);
    expect(await checkVersion(version)).toEqual([1, ['postgres-version-bank']]);
  },
);

test('a dump, and a snapshot of PostgreSQL 15, need no other version', async () => {
  newest = await backUp(ROTATED);

  expect(await checkVersion({ 'participant.server': '14.19' }, true)).toEqual([0, []]);
  expect(await checkVersion({ 'participant.server': '15.1' })).toEqual([0, []]);
});

const onSynchronizers = (...versions: string[]) => ({
  'participant.synchronizers': versions.map((version) => `sync::1220ab::${version}`).join(' '),
});

test('a backup on protocol version 35 is told, and asked about once the node runs Canton 3.7', async () => {
  newest = await backUp(ROTATED, { facts: CANTON_3_6 });
  expect(await checkVersion(onSynchronizers('35-0'), true)).toEqual([1, []]);

  newest = await backUp(ROTATED, { facts: { 'participant.schema.version': '7.2' } });
  expect(await checkVersion(onSynchronizers('35-0'), true)).toEqual([1, ['protocol-version-bank']]);
});

test('a backup from after the upgrade to protocol version 36 needs no other version', async () => {
  newest = await backUp(ROTATED);

  expect(await checkVersion(onSynchronizers('35-0', '36-1'), true)).toEqual([0, []]);
});

test.each([canton, splice])(
  '$name: a recovery says that the sequencer expects a later key, unless it goes back too',
  async (protocol) => {
    newest = await backUp(SEQUENCER, { role: 'sequencer' });
    const node = restoreFrom(await backUp(BEFORE_ROTATION), protocol);
    const planWith = (kind: string) =>
      ({ parts: [{ role: 'sequencer', choice: { kind } }] }) as unknown as DatabasePlan;

    expect(await listRefusals(source, node, planWith('stay'))).toEqual([expect.stringContaining('lacks the key')]);
    expect(await listRefusals(source, node, planWith('set'))).toEqual([]);
  },
);
