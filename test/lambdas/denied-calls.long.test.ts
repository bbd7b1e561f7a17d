import { expect, test } from '@jest/globals';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { deployInOrganization, listUnexplained } from '../support/deployment/denied-calls.ts';
import { REQUEST_ID } from '../support/deployment/organization.ts';

/** The operator confirms the plan and the steps that nothing can check, but not a step that waits because of a denial. */
function isConfirmed(report: WorkflowReport): boolean {
  if (report.status === 'CHECKED') return true;
  return report.status === 'WAITING' && report.next?.done !== undefined && !formatReport(report).includes(REQUEST_ID);
}

const formatReport = ({ status, message, instructions }: WorkflowReport): string =>
  [status, message, ...instructions].join(' ');

test('the recovery workflow survives or explains the denial of each of its calls', async () => {
  await using site = await deployInOrganization();
  expect(await site.backUp('recovered')).toBeUndefined();

  const recover = async () => {
    let report = await site.deployment.recover({ node: 'recovered', set: 'latest', use: ['name=old'] });
    while (isConfirmed(report)) report = await site.deployment.recover(report.next);

    return report.status === 'RECOVERED' ? undefined : formatReport(report);
  };
  const outcomes = await site.denyEachCall(recover, (step) => step === 'recovery');

  expect(listUnexplained(outcomes)).toEqual([]);
  expect(outcomes).toMatchObject({
    'recovery rds:DescribeAccountAttributes': expect.stringMatching(/^succeeds/),
    'recovery iam:SimulatePrincipalPolicy': expect.stringMatching(/^succeeds/),
    'recovery ecs:UpdateService': 'explained',
    'recovery rds:RestoreDBInstanceFromDBSnapshot': 'explained',
  });
}, 3_600_000);
