import { describe, expect, test } from '@jest/globals';
import { countSetsAfterDays } from '#core/retention/retention-estimate.ts';
import {
  computeSnapshotBudgets,
  DEFAULT_RETENTION,
  describeBudgetOverrun,
  findQuotaRequest,
  LIMITS,
} from '#core/retention/snapshot-budget.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { decideRetention, type RetainableSet } from '../../support/decision/policy.ts';

const HOUR = 3600;
const validator = { name: 'validator', everySeconds: 4 * HOUR, instance: 2, cluster: 0 };
const synchronizer = { name: 'synchronizer', everySeconds: 4 * HOUR, instance: 0, cluster: 3 };

const dayNumber = (instant: string) => Math.floor(Date.parse(instant) / (24 * HOUR * 1000));
const calendar = {
  formatDay: (instant: string) => `${dayNumber(instant)}`,
  formatWeek: (instant: string) => `${Math.floor(dayNumber(instant) / 7)}`,
};

/** By day, the most sets that the real retention has kept until then, with a run at each time that is due. */
function keptInFact(days: number, everySeconds: number, keep: RetentionPolicy): number[] {
  const start = Date.UTC(2026, 9, 1);
  const most: number[] = [];
  let sets: RetainableSet[] = [];
  for (let seq = 1; (seq - 1) * everySeconds < days * 24 * HOUR; seq++) {
    const now = new Date(start + (seq - 1) * everySeconds * 1000);
    sets.push({ seq, sealedAt: now.toISOString(), reason: 'schedule', verdict: 'proven' });
    const decided = decideRetention(sets, { ...keep, ...calendar }, now, { inUse: new Map() });
    sets = decided.flatMap(({ set, keep: kept }) => (kept ? [set] : []));
    const day = Math.floor(((seq - 1) * everySeconds) / (24 * HOUR));
    most[day] = Math.max(sets.length, ...most.slice(-1));
  }
  return most;
}

describe('the number of backups that are kept', () => {
  const policies: RetentionPolicy[] = [
    { keepLast: 12, daily: 14, weekly: 2 },
    { keepLast: 12, daily: 7, weekly: 4 },
    { keepLast: 20, daily: 3 },
    { daily: 10 },
    { weekly: 5 },
    { keepLast: 1 },
  ];
  const periods = [2 * HOUR, 4 * HOUR, 5 * HOUR, 24 * HOUR, 7 * 24 * HOUR];
  const cases = policies.flatMap((keep) => periods.map((every) => ({ keep, every })));

  test.each(cases)(
    'the predicted number of kept backups is never too low, and at most 2 too high ($keep, every $every s)',
    ({ keep, every }) => {
      for (const [day, real] of keptInFact(36, every, keep).entries()) {
        if (real === undefined) continue;
        const counted = countSetsAfterDays(day + 1, { everySeconds: every, keep });
        expect(counted).toBeGreaterThanOrEqual(real);
        expect(counted).toBeLessThanOrEqual(real + 2);
      }
    },
  );
});

describe('the RDS snapshot quota', () => {
  test('two databases snapshotted every 4 hours fill the RDS quota on the ninth day, if nothing is deleted', () => {
    expect(computeSnapshotBudgets([validator])).toEqual([{ kind: 'instance', most: null, limit: 100, failsOnDay: 9 }]);
  });

  test('retention that would exceed the RDS snapshot quota is detected, and a policy that fits is suggested', () => {
    const nodes = [validator, validator, validator];
    const [budget] = computeSnapshotBudgets(nodes, { keepLast: 12, daily: 14, weekly: 2 });
    expect(budget).toEqual({ kind: 'instance', most: 150, limit: 100, failsOnDay: 6 });
    const warning = budget && describeBudgetOverrun(budget, nodes, LIMITS);
    expect(warning?.text).toContain('from day 6 on every run fails');
    expect(warning?.remedy).toMatch(/--quota-code L-272F1212 --desired-value 215`.*`snapshotQuota: 215`/);
    expect(warning?.remedy).toContain('`retention: { keepLast: 6, daily: 3 }`');
  });

  test.each([
    ['the newest backup and the next', {}, { keepLast: 1 }, 2],
    ['a tested backup, and one under test', { testEveryDays: 30 }, { keepLast: 1 }, 4],
    ['no backup under test that the policy keeps', { testEveryDays: 30 }, { keepLast: 3 }, 5],
    ['no tested backup that the policy keeps', { testEveryDays: 1 }, { keepLast: 12 }, 13],
    ['a run that overlaps with retention', { everySeconds: HOUR, runSeconds: 600 }, { keepLast: 3 }, 5],
    ['a backup whose successor is not read back yet', { everySeconds: 2 * HOUR, runSeconds: 600 }, { keepLast: 1 }, 3],
  ])('the budget counts %s', (_, more, keep, most) => {
    expect(computeSnapshotBudgets([{ ...validator, instance: 1, ...more }], keep)).toMatchObject([{ most }]);
  });

  test('backups are said to fail only if they do so however fast the restore tests are', () => {
    const compute = (count: number) =>
      computeSnapshotBudgets(Array(count).fill({ ...validator, testEveryDays: 30 }), { keepLast: 1 });

    expect(compute(16)).toEqual([{ kind: 'instance', most: 104, limit: 100 }]);
    expect(compute(20)).toEqual([{ kind: 'instance', most: 130, limit: 100, failsOnDay: 1 }]);
  });

  test('the requested quota keeps the peak below the alarm, and ends the request', () => {
    const budget = { kind: 'cluster', most: 140, limit: 100 } as const;

    expect(findQuotaRequest(budget, 'eu-west-1')).toEqual({
      quota: 201,
      command: expect.stringContaining('L-9B510759 --desired-value 201 --region eu-west-1'),
    });
    expect(findQuotaRequest({ ...budget, limit: 201 })).toBeUndefined();
  });

  test('the RDS snapshot quota counts instances and clusters separately', () => {
    const budgets = computeSnapshotBudgets([validator, synchronizer], { keepLast: 5 });
    expect(budgets).toEqual([
      { kind: 'instance', most: 12, limit: 100 },
      { kind: 'cluster', most: 18, limit: 100 },
    ]);
  });
});

describe('the advice for an exceeded quota', () => {
  test('nodes whose own policy exceeds the quota are told to change that one', () => {
    const nodes = [{ ...validator, keep: { keepLast: 60 } }, synchronizer];
    const [budget] = computeSnapshotBudgets(nodes, DEFAULT_RETENTION);

    expect(budget && describeBudgetOverrun(budget, nodes, LIMITS).remedy).toContain(
      'each of the nodes validator, synchronizer the prop or config key `retention: { keepLast: 12, daily: 7, weekly: 2 }`',
    );
  });

  test('an RDS snapshot quota too small for even one backup per node is reported', () => {
    const nodes = Array.from({ length: 40 }, () => validator);
    const [budget] = computeSnapshotBudgets(nodes, DEFAULT_RETENTION);
    expect(budget?.failsOnDay).toBe(1);
    expect(budget && describeBudgetOverrun(budget, nodes, LIMITS).remedy).toContain('run the nodes less often');
  });
});
