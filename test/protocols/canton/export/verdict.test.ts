import { expect, test } from '@jest/globals';
import type { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { type History, listRefusals } from '#protocols/canton/export/verdict.ts';
import { buildContents, ONE, TWO } from '#test/support/sets/participant-ledger.ts';

const STOPPED: History = { isOwnDatabase: true, writers: [], refusedBy: [], later: [], doubts: [] };
const writers = ['canton'];

test.each<[string, Partial<ParticipantContents>, Partial<History>, string[]]>([
  ['has stopped', {}, {}, []],
  ['runs, and every synchronizer refuses', {}, { writers, refusedBy: [ONE, TWO] }, []],
  ['runs, and only one synchronizer refuses', {}, { writers, refusedBy: [ONE] }, ['running']],
  ['runs, and has no synchronizer yet', { synchronizers: [] }, { writers }, ['running']],
])('the export of a participant that %s', (_, contents, history, reasons) => {
  const refusals = listRefusals(buildContents(new Date(0), contents), { ...STOPPED, ...history });
  expect(refusals.map(({ reason }) => reason)).toEqual(reasons);
});
