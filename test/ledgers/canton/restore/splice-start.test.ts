import { expect, test } from '@jest/globals';
import type { Run } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { checkStartOptions } from '#ledgers/canton/restore/splice-start.ts';

const SCRIPT = `while getopts 'has:o:m:Mp:P:w' arg; do :; done; export PARTICIPANT_DB_NAME`;

function check(database: string, start: string, script = SCRIPT) {
  return checkStartOptions({
    name: 'bank',
    deployment: { compose: { start, scripts: { start: script } } },
    parts: [{ component: 'participant', role: 'participant' }],
    prepared: { databases: new Map([['participant', { url: `postgres://u@127.0.0.1:1/${database}` }]]) },
    sets: [{ manifest: { facts: { 'validator-app.partyHint': 'acme-1' } } }],
  } as unknown as RecoveredNode);
}

test.each([
  ['participant-4', './start.sh -s URL -o "" -p acme-1 -w', 'with -m 4,'],
  ['participant-4', './start.sh -s "$SPONSOR" -p acme-1 -M', 'with -m 4,'],
  ['participant-4', './start.sh -p acme-1 -m 4 -m 14', 'with -m 4,'],
  ['participant-0', './start.sh -p acme-1', 'with -m 0,'],
  ['participant', './start.sh -p acme-1 -m 4', 'without -m,'],
  ['participant-4', './start.sh -p acme-2 -m 3', 'with -m 4 and with -p acme-1,'],
])('the database %s is not restored for `%s`', async (database, start, remedy) => {
  const action = check(database, start).steps[0]?.action as (run: Run) => Promise<void>;

  await expect(action({} as Run)).rejects.toMatchObject({
    name: 'ConditionFailed',
    remedy: expect.stringContaining(remedy),
  });
});

test.each([
  ['participant-4', './start.sh -s URL -o "" -p acme-1 -P other -m 4 -w'],
  ['participant-4', "./start.sh -p 'acme-1' -wm4"],
  ['participant-4', 'PARTICIPANT_DB_NAME=participant-4 ./start.sh -p acme-1'],
  ['participant', './start.sh -p acme-1'],
  ['ledger', './start.sh -p acme-1 -m 4'],
])('the database %s fits `%s`', (database, start) => {
  expect(check(database, start)).toEqual({ steps: [], facts: [] });
});

test('a script that takes no such options is not judged', () => {
  expect(check('participant-4', './up.sh', './start.sh -p acme-1 -m 4')).toEqual({ steps: [], facts: [] });
});

test.each(['./start.sh -p acme-1 -m "$ID"', './start.sh -p acme-1 $OPTIONS', './start.sh -p acme-1 -w $OPTIONS'])(
  'an option that a variable may hold is not checked, and blocks nothing: `%s`',
  (start) => {
    expect(check('participant-4', start)).toEqual({ steps: [], facts: [expect.stringMatching(/^Not checked.*-m 4/)] });
  },
);
