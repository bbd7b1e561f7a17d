import { expect, test } from '@jest/globals';
import { findKeyHolders, findKeysMissingFromSet } from '#core/rotation/compare.ts';
import { buildKeyNotes, listSetKmsKeys } from '#core/rotation/node-keys.ts';

const keys = (...names: string[]) => ({ keys: names, kmsKeys: [] });

test('a key rotation reports the node’s keys that are missing from its backup', () => {
  const now = new Map([
    ['participant', keys('1220aa', '1220bb')],
    ['mediator', keys('1220cc')],
  ]);
  const { keyIds = '' } = buildKeyNotes(keys('1220zz', '1220aa'));
  expect(findKeysMissingFromSet(now, { 'participant.keyIds': keyIds })).toEqual({
    lacking: [{ component: 'participant', key: '1220bb' }],
    unread: ['mediator'],
  });
});

test('searching by the start of a key fingerprint finds every node that has a matching key', () => {
  const nodes = new Map([
    ['a', new Map([['participant', keys('1220aa11', '1220bb')]])],
    ['b', new Map([['participant', keys('1220aa22')]])],
  ]);
  expect(findKeyHolders('1220aa1', nodes)).toEqual([{ node: 'a', component: 'participant', key: '1220aa11' }]);
  expect(findKeyHolders('1220aa', nodes).map(({ node }) => node)).toEqual(['a', 'b']);
});

test('the list of KMS keys needed to restore a backup has the node’s keys and the encryption key, once each', () => {
  const facts = {
    'identities.kmsKeys': 'one two',
    'participant.kmsKeys': 'two',
    'app.sealedWith': 'three',
    'app.x': 'four',
  };
  expect(listSetKmsKeys(facts)).toEqual(['one', 'two', 'three']);
});
