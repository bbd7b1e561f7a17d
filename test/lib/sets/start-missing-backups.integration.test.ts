import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { startMissingBackups } from '#lambdas/start-missing-backups/contract.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listResources } from '../../support/deployment/resources.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf';
const CONFIG = `
network: acme
aws: { account: '111111111111', region: eu-central-1, snapshotQuota: 500 }
nodes:
  - name: probed
    protocol: canton
    probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
    components:
      participant: { rds: probed, positions: { url: { secretsManager: '${SECRET}' } } }
  - { name: plain, protocol: canton, components: { participant: { rds: plain } } }
`;

test('the step that starts extra backups is told which nodes have a probe, and may invoke it', () => {
  const app = new App({ context: { [UNBUNDLED]: true } });
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', CONFIG), {});
  const resources = listResources(app).filter(({ path }) => path.includes('/StartMissing/'));
  const find = (kind: string) => resources.find(({ type }) => type.endsWith(kind))?.properties;

  const { nodes } = startMissingBackups.input.parse(JSON.parse(Object(find('::Schedule')?.['Target']).Input));
  expect(Object.fromEntries(nodes.map((each) => [each.run.node, 'isProbed' in each]))).toEqual({
    probed: true,
    plain: false,
  });
  expect(Object(find('::Policy')?.['PolicyDocument']).Statement).toContainEqual(
    expect.objectContaining({
      Action: 'lambda:InvokeFunction',
      Resource: expect.stringMatching(/:function:ledgerhold-acme_Probe_probed$/),
    }),
  );
});
