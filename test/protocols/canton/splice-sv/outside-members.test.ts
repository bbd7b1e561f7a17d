import { expect, test } from '@jest/globals';
import { findUncomparedMembersOfRestoredSources, type ReadPart } from '#core/sets/outside-members.ts';
import { canton } from '#protocols/canton/canton.ts';
import { spliceSv } from '#protocols/canton/splice-sv/splice-sv.ts';

const buildSequencer = (id: string, peers: string[]): ReadPart => ({
  id,
  role: 'sequencer',
  readings: [{ status: 'known', role: 'sequencer', identity: id, counters: [], members: ['PAR::other'], peers }],
  backTo: { at: 0 },
});

const FIRST = buildSequencer('a', ['b']);
const SECOND = buildSequencer('b', ['a']);

test.each([
  ['with a peer outside the config', [FIRST], []],
  ['with a surviving peer in the config', [FIRST, { ...SECOND, backTo: undefined }], []],
  ['from a snapshot, which names no peers', [{ ...FIRST, readings: [] }], []],
  ['that has no peers', [buildSequencer('a', [])], ['a']],
  ['together with all its peers', [FIRST, SECOND], ['a', 'b']],
])('members must stop only if nobody has the later events: a super validator restored %s', (_, parts, sources) => {
  expect(findUncomparedMembersOfRestoredSources(parts, spliceSv.laws).map(({ source }) => source)).toEqual(sources);
});

test('the members of a private synchronizer are named even if its sequencer has peers', () => {
  expect(findUncomparedMembersOfRestoredSources([FIRST], canton.laws)).toMatchObject([{ members: ['PAR::other'] }]);
});
