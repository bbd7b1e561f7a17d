import { expect, test } from '@jest/globals';
import { describeStacksVerdict, formatStacksOnTerminal, type ShownStack } from '#cli/render/status/stacks.ts';
import type { Assessment } from '#core/checks/findings.ts';

type State = Assessment['state'] | 'unread';

const createStacks = (...states: readonly State[]): ShownStack[] =>
  states.map((state, index) => {
    const shown = { stack: 'ABC'.charAt(index), text: ['its own verdict'] };
    if (state === 'unread') return shown;

    const lists = { nodes: [], recovery: [], findings: [], notChecked: [] };
    return { ...shown, assessment: { checkedAt: '', state, needsAttention: state === 'fail', ...lists } };
  });

test.each<[State[], string, string]>([
  [['ok', 'ok'], 'green', 'None of the 2 stacks needs attention.'],
  [['ok', 'warn'], 'yellow', 'None of the 2 stacks needs attention. B has warnings.'],
  [['ok', 'unread'], 'red', 'B could not be read.'],
  [['fail', 'warn', 'fail'], 'red', 'A and C need attention. B has warnings.'],
])('the verdict of stacks that are %j is %s', (states, style, text) => {
  expect(describeStacksVerdict(createStacks(...states))).toEqual({ text, style });
});

test('a verdict that has scrolled away is repeated after the last stack', () => {
  const format = (rows: number) => formatStacksOnTerminal(createStacks('fail', 'ok'), { columns: 80, rows });

  expect(format(5).at(-1)).toEqual([{ text: 'A needs attention.', style: 'red' }]);
  expect(format(40).at(-1)).toBe('its own verdict');
});
