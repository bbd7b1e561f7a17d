import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runSimulation } from '@cloud-copilot/iam-simulate';
import { expect, test } from '@jest/globals';

const PAGE = readFileSync(join(import.meta.dirname, '../../docs/volumes.md'), 'utf8');
const policy: unknown = JSON.parse(/```json\n([^]*?)```/.exec(PAGE)?.[1] ?? '');

const ACCOUNT = '111122223333';
const AT = 'arn:aws:ec2:eu-central-1:';
const VOLUME = `${AT}${ACCOUNT}:volume/vol-0a1b2c3d4e5f67890`;
const OTHER = `${AT}${ACCOUNT}:volume/vol-0b1b2c3d4e5f67890`;
const SNAPSHOT = `${AT}:snapshot/snap-0a1b2c3d4e5f67890`;

async function isAllowed(action: string, resource: string, context: Record<string, string> = {}): Promise<boolean> {
  const result = await runSimulation(
    {
      request: {
        principal: `arn:aws:iam::${ACCOUNT}:role/backup`,
        action: `ec2:${action}`,
        resource: { resource, accountId: ACCOUNT },
        contextVariables: context,
      },
      identityPolicies: [{ name: 'docs', policy }],
      serviceControlPolicies: [],
      resourceControlPolicies: [],
    },
    {},
  );
  if (result.resultType === 'error') throw new Error(JSON.stringify(result.errors));
  return result.overallResult === 'Allowed';
}

test.each([
  ['DescribeVolumes', '*', {}],
  ['DescribeInstances', '*', {}],
  ['DescribeSnapshots', '*', {}],
  ['CreateSnapshot', VOLUME, {}],
  ['CreateSnapshot', SNAPSHOT, {}],
  ['CreateSnapshots', VOLUME, {}],
  ['CreateSnapshots', `${AT}${ACCOUNT}:instance/i-0a1b2c3d4e5f67890`, {}],
  ['CreateSnapshots', SNAPSHOT, {}],
  ['CreateTags', SNAPSHOT, { 'ec2:CreateAction': 'CreateSnapshot' }],
  ['CreateTags', SNAPSHOT, { 'ec2:CreateAction': 'CreateSnapshots' }],
  ['DeleteSnapshot', SNAPSHOT, { 'aws:ResourceTag/ledgerhold:network': 'acme' }],
])('the documented IAM policy for volume snapshots allows ec2:%s on %s', async (action, resource, context) => {
  expect(await isAllowed(action, resource, context as Record<string, string>)).toBe(true);
});

test.each([
  ['CreateSnapshot', OTHER, {}],
  ['CreateTags', SNAPSHOT, {}],
  ['DeleteSnapshot', SNAPSHOT, {}],
  ['DeleteSnapshot', SNAPSHOT, { 'aws:ResourceTag/ledgerhold:network': 'other' }],
  ['DeleteVolume', VOLUME, {}],
])(
  'the documented IAM policy for volume snapshots denies ec2:%s on %s with the conditions %j',
  async (action, resource, context) => {
    expect(await isAllowed(action, resource, context as Record<string, string>)).toBe(false);
  },
);
