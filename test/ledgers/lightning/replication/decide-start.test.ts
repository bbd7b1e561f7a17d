import { expect, test } from '@jest/globals';
import { type DatabaseState, decideStart } from '#ledgers/lightning/replication/start/decide.ts';

const sound = (version: number): DatabaseState => ({ kind: 'sound', version });
const refusal = (problem: RegExp) => ({ kind: 'refuse', problem: expect.stringMatching(problem) });

test('a spool counts only if it continues the replica without a gap', () => {
  expect(decideStart(sound(5), { version: 5 }, { first: 6, newest: 8 })).toMatchObject({ kind: 'repair', version: 8 });
  expect(decideStart(sound(5), { version: 5 }, { first: 7, newest: 8 })).toEqual(refusal(/is old.*reached version 8/));
});

test('a database that is ahead of the replica is refused, and its version is reported', () => {
  const damaged: DatabaseState = { kind: 'damaged', why: 'a page is missing', version: 6 };

  expect(decideStart(sound(6), { version: 5 }, undefined)).toEqual({
    ...refusal(/the replica has only version 5: send the database/),
    reached: 6,
  });
  expect(decideStart(damaged, { version: undefined }, undefined)).toEqual({
    ...refusal(/has nothing yet: it is damaged \(a page is missing\), but keep it/),
    reached: 6,
  });
});

test('a database that is ahead of the replica is still old if the node has reached a later version', () => {
  expect(decideStart(sound(6), { version: 5, newerVersion: 7 }, undefined)).toEqual(
    refusal(/is old.*reached version 7/),
  );
});
