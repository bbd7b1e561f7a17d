import { expect, test } from '@jest/globals';
import { TRIAL_STACK } from '#lib/trial/names.ts';
import { describeProgress } from '#scripts/demo-aws/progress.ts';
import { formatStep } from '#scripts/demo-aws/rows.ts';

test('the deployment’s progress counts the created resources, and names one that is not', () => {
  const events = [
    { LogicalResourceId: TRIAL_STACK, ResourceStatus: 'CREATE_IN_PROGRESS' },
    { LogicalResourceId: 'Key', ResourceStatus: 'CREATE_IN_PROGRESS', ResourceType: 'AWS::KMS::Key' },
    { LogicalResourceId: 'Key', ResourceStatus: 'CREATE_COMPLETE', ResourceType: 'AWS::KMS::Key' },
    { LogicalResourceId: 'Db', ResourceStatus: 'CREATE_IN_PROGRESS', ResourceType: 'AWS::RDS::DBInstance' },
  ] as const;
  expect(describeProgress(events.slice(0, 1), 3)).toMatch(/^uploading/);
  expect(describeProgress(events, 3)).toBe('1 of 3 resources created; next: RDS::DBInstance');
});

test('evidence is wrapped between words, and a long name stays whole', () => {
  const text = `${'word '.repeat(20)}${'x'.repeat(90)} end`;
  const lines = formatStep('RDS', 'done', [text]).split('\n').slice(1);
  expect(lines.map((line) => line.length)).toEqual([80, 30, 96, 9]);
  expect(lines.map((line) => line.slice(6)).join(' ')).toBe(text);
});
