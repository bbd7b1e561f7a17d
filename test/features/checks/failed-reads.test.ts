import { expect, test } from '@jest/globals';
import { groupSymptoms, listProblems, type Symptom } from '#core/checks/problems.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { CheckTimedOut } from '#io/async/time-limit.ts';
import { HostUnreachable } from '#io/http/http-errors.ts';
import { DatabaseUnavailable, LoginRefused, NoSuchDatabase } from '#io/postgres/errors.ts';
import { assessError } from '../../support/checks/assess-error.ts';

test.each([
  ['a full server', new DatabaseUnavailable('sorry, too many clients already', 'Wait.'), 'unknown'],
  ['a dropped connection', new DatabaseUnavailable('read ECONNRESET', 'Wait.'), 'unknown'],
  ['a refused login', new LoginRefused('no pg_hba.conf entry', 'Allow it.'), 'unknown'],
  ['an error of the vault', new VaultUnavailable('input/output error', 'Check the disk.'), 'unknown'],
  ['a stopped server', new DatabaseUnavailable('connect ECONNREFUSED 127.0.0.1:1', 'Start it.'), 'warn'],
  ['a server out of reach', new CheckTimedOut(20), 'warn'],
])('%s is one problem without an alarm', (_, error, state) => {
  const assessment = assessError(error);

  expect(assessment).toMatchObject({ state, needsAttention: state === 'unknown', findings: [] });
  expect(listProblems(assessment)).toMatchObject([{ main: { state }, preventedChecks: ['check 0', 'check 1'] }]);
});

test.each([
  ['a stopped database', new DatabaseUnavailable('connect ECONNREFUSED 127.0.0.1:1', 'Start it.'), 'unknown'],
  ['a lost database', new NoSuchDatabase('database "bank" does not exist', 'Restore it.'), 'unknown'],
  ['a stopped node', new HostUnreachable('bank', 'ECONNREFUSED'), 'unknown'],
  ['a time limit', new CheckTimedOut(20), 'warn'],
])('%s passes only if the node is backed up elsewhere, and pages nobody', (_, error, atAGlance) => {
  expect(assessError(error, { reachable: ['bank'] })).toMatchObject({ state: 'unknown', findings: [] });
  expect(assessError(error, { reachable: ['bank'], isPatient: false }).state).toBe(atAGlance);
  expect(assessError(error).state).toBe('warn');
});

test('a warning that explains a failed read gives the problem its remedy, and the failed read its state', () => {
  const shared = { subject: 'bank', nodes: ['bank'], cause: 'NoSuchDatabase', message: 'it is gone' };
  const unread: Symptom = { ...shared, state: 'unknown', problem: 'DATABASE_UNREAD', preventedCheck: 'schema' };
  const missing: Symptom = { ...shared, state: 'warn', problem: 'DATABASE_MISSING', remedy: 'Add `--lost`.' };

  expect(groupSymptoms([unread, missing])).toMatchObject([
    { main: { state: 'unknown', remedy: missing.remedy }, others: [unread], preventedChecks: ['schema'] },
  ]);
});
