import { expect, test } from '@jest/globals';
import { getIdentitiesState, IN_DUMP } from '../../../src/core/sets/absent-identities.ts';
import type { Manifest } from '../../../src/core/sets/manifest.ts';
import { SpliceNode } from '../../../src/protocols/splice/schema.ts';
import { SvNode } from '../../../src/protocols/splice-sv/schema.ts';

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
