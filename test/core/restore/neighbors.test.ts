import { expect, test } from '@jest/globals';
import type { ServerDatabase } from '#core/aws/probe.ts';
import { listNeighbors } from '#core/restore/neighbors.ts';
import { sha256 } from '#io/crypto/digest.ts';

const OWNERS = { nodes: ['bank'], databases: ['app'], identities: ['PAR::backed-up'], initialDatabase: 'initial' };
const OWN = { name: 'participant_1', isOwn: true, isDefault: false, identity: 'PAR::live' };

test.each<[string, Partial<ServerDatabase>, boolean]>([
  ['app', {}, false],
  ['participant_0', { identity: 'PAR::live' }, false],
  ['participant_0', { identity: 'PAR::backed-up' }, false],
  ['participant_2', { identity: 'PAR::globex' }, true],
  ['participant_2', {}, true],
  ['validator', { readsFrom: ['PAR::live'] }, false],
  ['validator', { readsFrom: ['PAR::globex'] }, true],
  ['validator', { readsFrom: [] }, true],
  ['app_before_bank-12.2', {}, false],
  ['participant_1_bank-3', {}, false],
  ['app_before_globex-12', {}, true],
  ['postgres', { isDefault: true, isEmpty: true }, false],
  ['postgres', { isDefault: true, isEmpty: false }, true],
  ['initial', { isEmpty: true }, false],
  ['initial', {}, true],
  ['globex', { isEmpty: true }, true],
])('%s with %j is a neighbor: %s', (name, contents, isNeighbor) => {
  const answers = [OWN, { name, isOwn: false, isDefault: false, ...contents }];
  expect(listNeighbors(answers, OWNERS, sha256)).toEqual(isNeighbor ? [name] : []);
});

test('the database that an app’s participant has left on the app’s server is the node’s own', () => {
  const app = { name: 'app', isOwn: true, isDefault: false, readsFrom: [OWN.identity] };
  expect(listNeighbors([app, { ...OWN, isOwn: false }], OWNERS, sha256)).toEqual([]);
});
