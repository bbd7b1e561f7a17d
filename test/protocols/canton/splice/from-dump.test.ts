import { expect, test } from '@jest/globals';
import { hasKeysInDump } from '#config/aws/watched-nodes.ts';
import type { DatabaseReader } from '#core/aws/probe.ts';
import { getIdentitiesState, IN_DUMP } from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { IN_DATABASE, preferDump } from '#ledgers/canton/setup/validator.ts';
import { createIdentitiesComponent } from '#protocols/canton/splice/captures.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import { SvNode } from '#protocols/canton/splice-sv/schema.ts';

const NODE = { name: 'one', components: { participant: { postgres: { url: 'postgres://u@db.invalid/p' } } } };

test('`fromDump` needs no login, and is refused beside another place or for a super validator', () => {
  const parse = (identities: object) => SpliceNode.safeParse({ ...NODE, protocol: 'splice', identities });
  expect(parse({ fromDump: true }).data?.identities).toEqual({ keptElsewhere: IN_DUMP });
  expect(parse({ fromDump: false }).success).toBe(false);
  expect(parse({ fromDump: true, keptElsewhere: 'the safe' }).error?.message).toContain('either');
  expect(SvNode.safeParse({ ...NODE, protocol: 'splice-sv', identities: { fromDump: true } }).error?.message).toContain(
    'remove fromDump',
  );
});

test.each([
  ['participant.dump.zst.age', { 'participant.keyIds': 'a b' }, 'kept-elsewhere', /derive-identities/],
  ['participant.dump.zst.age', {}, 'missing', /no private key/],
  ['participant.dump', { 'participant.keyIds': 'a b', 'participant.kmsKeys': 'wrapper' }, 'missing', /need a KMS/],
  ['participant.snapshot.json', { 'participant.keyIds': 'a b' }, 'missing', /not backed up as a dump/],
])('with `fromDump`, a backup with %s and %j has its identities: %s', (file, keys, state, why) => {
  const components = [
    { component: 'participant', role: 'participant', artifacts: [{ key: `sets/one/runs/slot/1/${file}` }] },
    { component: 'identities', role: 'identities', artifacts: [] },
  ] as unknown as Manifest['components'];
  const facts = { ...keys, 'identities.absent': 'kept-elsewhere', 'identities.why': IN_DUMP };
  expect(getIdentitiesState({ components, facts })).toMatchObject({ state, why: expect.stringMatching(why) });
});

test('on AWS, only `fromDump` makes the watchdog look at identities that are not fetched', () => {
  const isWatched = (identities: object) =>
    hasKeysInDump({
      identities: createIdentitiesComponent(SpliceNode.parse({ ...NODE, protocol: 'splice', identities })).onAws,
    });
  expect([{ fromDump: true }, IN_DATABASE].map(isWatched)).toEqual([true, false]);
});

test.each([
  [{ keys: ['a'], kmsKeys: [] }, { fromDump: true }],
  [{ keys: ['a'], kmsKeys: ['wrapper'] }, IN_DATABASE],
  [{}, IN_DATABASE],
])('`init` writes `fromDump` only if the database has unencrypted keys, given %j', async (inventory, identities) => {
  const reader = { readInventory: async () => inventory } as DatabaseReader;
  expect(await preferDump(IN_DATABASE, reader)).toEqual(identities);
});
