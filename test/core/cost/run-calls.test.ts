import { describe, expect, test } from '@jest/globals';
import type { AllowedMachine } from '#core/aws/allowed-asl.ts';
import { countPolls } from '#core/cost/cost.ts';
import { listStatesEnteredByBackup, type RunScenario, simulateEnteredStates } from '#core/cost/run-calls.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const backup = loadBuiltWorkflow('backup');
const transitions = (waves: readonly number[], polls: number) =>
  listStatesEnteredByBackup(backup, { waves, polls }).length;

/** Events in an execution's history: 2 for itself and for each item, 5 for a Lambda's call, 4 for a Map, 2 for another state. */
function eventsOf(definition: AllowedMachine, items: number, course: RunScenario): number {
  const each = { Task: 5, Map: 4, Choice: 2, Wait: 2, Succeed: 2, Fail: 2 };
  return [...simulateEnteredStates(definition, course)].reduce((sum, { Type }) => sum + each[Type], 2 + 2 * items);
}

describe('the transitions of a backup', () => {
  test('the cost estimate counts a backup’s Step Functions transitions from its databases and status polls', () => {
    const outside = transitions([], 1);
    expect(transitions([1], 1) - outside).toBe(1 + 5);
    expect(transitions([1], 5) - transitions([1], 1)).toBe(4 * 3);
    expect(outside).toBe(8);
  });

  test('a backup’s Step Functions transitions grow linearly with its number of databases', () => {
    const each = (components: number) => transitions([components + 1], 10) - transitions([components], 10);
    expect([1, 2, 4, 8, 16, 31].map(each)).toEqual(Array.from({ length: 6 }, () => each(1)));
  });

  test.each([
    ['32 components whose snapshots take an hour', 32, 1, 10_000],
    ['5 components whose snapshots take 4 hours', 5, 4, 10_000],
    ['32 components whose snapshots take 4 hours, the most of both: what Step Functions allows', 32, 4, 25_000],
  ])('a backup stays below the Step Functions limit on history events: %s', (_, components, hours, limit) => {
    const polls = countPolls(hours * 3600);
    const events = eventsOf(backup, 1 + components, {
      countItems: (map) => (map === 'ForEachStage' ? 1 : components),
      matchesRule: ({ Variable }, visit) =>
        Variable === '$.pollCapture.ended' ? visit >= polls : Variable !== '$.startCapture.handle',
    });
    expect(events).toBeGreaterThan(components * polls);
    expect(events).toBeLessThan(limit);
  });

  test('retention for 1,000 nodes stays within the event and state size limits of Step Functions', () => {
    const events = eventsOf(loadBuiltWorkflow('retention'), 1000, { countItems: () => 1000, matchesRule: () => false });
    expect(events).toBeGreaterThan(1000);
    expect(events).toBeLessThan(10_000);
    const nodes = Array.from({ length: 1000 }, (_, n) => `${n}-`.padEnd(24, 'x'));
    expect(JSON.stringify({ listNodes: { nodes } }).length).toBeLessThan(64 * 1024);
  });

  test('the Step Functions cost estimate throws an error instead of hanging if a workflow loops forever', () => {
    const endless: RunScenario = {
      countItems: () => 1,
      matchesRule: ({ Variable }) => Variable !== '$.pollCapture.ended',
    };
    expect(() => [...simulateEnteredStates(backup, endless)]).toThrow(RangeError);
  });
});
