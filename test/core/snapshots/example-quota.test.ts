import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { getCloudWatchAlarmRule } from '#core/alarms/alarms.ts';
import { computeRdsSnapshotBudgets } from '#features/backup/snapshot-budget.ts';

test('the example AWS config stays below the alarm threshold for the RDS snapshot quota', () => {
  const text = readFileSync(new URL('../../../examples/on-aws/ledgerhold.yaml', import.meta.url), 'utf8');
  const budgets = computeRdsSnapshotBudgets(parseConfigForCdkDeploy('ledgerhold.yaml', text));
  const percents = budgets.map(({ most, limit }) => (100 * (most ?? Infinity)) / limit);
  expect(percents).toHaveLength(2);
  expect(Math.max(...percents)).toBeLessThanOrEqual(Number(getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold));
});
