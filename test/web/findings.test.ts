import { expect, test } from '@jest/globals';
import type { HealthFinding } from '../../src/core/checks/findings.ts';
import { Action } from '../../src/features/console/contract.ts';
import { groupByCause, toConsoleAction } from '../../src/web/page/findings.ts';

const createFinding = (subject: string, remedy: string): HealthFinding => ({
  id: 'confirmations',
  subject,
  severity: 'warn',
  level: 'show',
  message: `${subject}: restore never tested`,
  remedy,
  checkedAt: '2026-01-01T00:00:00Z',
});

test('the same advice for several nodes is one cause', () => {
  const findings = [
    createFinding('a-1', 'Run `ledgerhold verify a-1/7`.'),
    createFinding('b', 'Run `ledgerhold restore test --node b`.'),
    createFinding('c', 'Run `ledgerhold verify c/12`.'),
  ];
  expect(groupByCause(findings).map((group) => group.map(({ subject }) => subject))).toEqual([['a-1', 'c'], ['b']]);
});

test('findings of several checks are one cause if they have one alarm and one command', () => {
  const actions = [{ type: 'command' as const, args: ['verify', '--all'], text: 'ledgerhold verify --all' }];
  const create = (id: string, alarm: string) => ({ ...createFinding('a', `Advice of ${id}.`), id, alarm, actions });
  const damage = [create('sets', 'SET_DAMAGED'), create('evidence', 'SET_DAMAGED')];
  const others = [create('keys', 'CHECK_FAILED'), create('copies', 'CHECK_FAILED')];
  expect(groupByCause([...damage, ...others]).map((group) => group.length)).toEqual([2, 1, 1]);
});

test.each(['verify a/7', 'backup --node a', 'restore test --node a', 'deliver --member a', 'members resume a'])(
  '`%s` is a button',
  (words) => {
    expect(Action.safeParse(toConsoleAction(words.split(' '))?.action).success).toBe(true);
  },
);

test.each([
  'verify --all',
  'restore test --node a --identity FILE',
  'restore run --node a',
  'backup --reason config-change',
])('`%s` is not a button', (words) => {
  expect(toConsoleAction(words.split(' '))).toBeUndefined();
});
