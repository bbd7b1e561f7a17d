import { expect, test } from '@jest/globals';
import type { ActionJson } from '#features/console/contract.ts';
import { isSuperseded, type ShownJob } from '#web/page/shown-jobs.ts';

const start = (id: string, action: ActionJson): ShownJob => ({ id, action, title: id, progress: null, outcome: null });

const fail = (action: ActionJson): ShownJob => ({
  ...start('first', action),
  outcome: { severity: 'fail', message: 'it has failed', details: [] },
});

test.each<[ActionJson, ActionJson, boolean]>([
  [{ kind: 'check', member: 'bank-a' }, { kind: 'deliver-again', member: 'bank-a' }, true],
  [{ kind: 'check-copy' }, { kind: 'resume-copy' }, true],
  [{ kind: 'check', member: 'bank-a' }, { kind: 'check', member: 'bank-b' }, false],
  [{ kind: 'verify-copy' }, { kind: 'check-copy' }, false],
  [{ kind: 'verify' }, { kind: 'deliver' }, false],
])('the failure of %j goes when %j starts: %s', (first, second, isGone) => {
  expect(isSuperseded(fail(first), start('second', second))).toBe(isGone);
});

test('a running action stays when another starts on its member', () => {
  const running = start('first', { kind: 'deliver', member: 'bank-a' });
  expect(isSuperseded(running, start('second', { kind: 'suspend', member: 'bank-a' }))).toBe(false);
});
