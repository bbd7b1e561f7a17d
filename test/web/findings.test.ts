import { expect, test } from '@jest/globals';
import { Action } from '#features/console/contract.ts';
import { toConsoleAction } from '#web/page/findings.ts';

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
