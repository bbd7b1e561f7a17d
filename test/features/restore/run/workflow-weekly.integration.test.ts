import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { startWorkflowStack, type WorkflowStack } from '#test/support/restore/recovery-workflow.ts';

const DAY = 86_400;
const CHECKED = { after: 'bank' };

const listVault = ({ folder }: WorkflowStack): string[] =>
  readdirSync(join(folder, 'vault'), { recursive: true, encoding: 'utf8' }).filter((key) => key.endsWith('.json'));

async function readStatus(stack: WorkflowStack) {
  const { recovery, findings } = Assessment.parse((await stack.json('status'))['assessment']);
  return { dryRun: recovery[0]?.dryRun, findings: findings.filter(({ id }) => id === 'dry-run') };
}

test('the weekly dry run on AWS stores only its result, notifies of a failure once, and repeats it daily', async () => {
  await using stack = await startWorkflowStack();
  const key = [...stack.rds.state.instances.values()][0]?.shape.KmsKeyId ?? '';
  const before = listVault(stack);

  expect([await stack.checkNext(''), await stack.checkNext('bank')]).toEqual([CHECKED, {}]);
  expect(listVault(stack).filter((key) => !before.includes(key))).toEqual(['canary/dry-runs/bank/00000001.json']);
  expect(stack.rds.log.filter(({ action }) => /^(Restore|Modify)/.test(action))).toEqual([]);
  expect(await readStatus(stack)).toMatchObject({ dryRun: { state: 'good' }, findings: [] });
  stack.pass(DAY);
  expect(await stack.checkNext('')).toEqual({});

  stack.pass(6 * DAY);
  stack.rds.state.disabledKeys.add(key);
  const { notification } = await stack.checkNext('');
  expect(notification?.text).toMatch(/^bank of acme: weekly dry run failed.*Disabled.*--dry-run --workflow/s);
  expect(await readStatus(stack)).toMatchObject({ dryRun: { state: 'bad' }, findings: [{ level: 'notify' }] });
  stack.pass(DAY);
  expect(await stack.checkNext('')).toEqual(CHECKED);

  stack.rds.state.disabledKeys.clear();
  stack.pass(DAY);
  expect(await stack.checkNext('')).toEqual(CHECKED);
  expect(await readStatus(stack)).toMatchObject({ dryRun: { state: 'good' }, findings: [] });
});
