import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listActions, listStatements } from '../../support/second-vault-stacks.ts';

function synthesize(objectLock?: object): Template[] {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const document = {
    network: 'acme',
    aws: { account: '111111111111', region: 'eu-central-1', objectLock },
    secondVault: { s3: { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' } },
    nodes: [{ name: 'one', protocol: 'canton', components: { participant: { rds: 'one-db' } } }],
  };
  createAllStacks(app, parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document)), document);
  return app.node.children.filter(Stack.isStack).map((stack) => Template.fromStack(stack));
}

const listConfigActions = (templates: readonly Template[]) =>
  templates
    .flatMap((template) => listStatements(template, 'AWS::IAM::Policy', /ConfigStore/))
    .flatMap(({ Action, Resource }) => (String(Resource).includes('/configs/') ? Action : []));

test.each([
  [undefined, 366],
  [{ mode: 'compliance', records: '400 days', renew: true }, 401],
])('with %j, each account renews its own locks, within the period, and notifies of a failure', (objectLock, days) => {
  const templates = synthesize(objectLock);
  expect(templates).toHaveLength(2);
  for (const template of templates) {
    const statements = listStatements(template, 'AWS::IAM::Policy', /RenewLocksRenew/);
    expect(statements).toContainEqual(
      expect.objectContaining({
        Action: 's3:PutObjectRetention',
        Condition: { NumericLessThanEquals: { 's3:object-lock-remaining-retention-days': days } },
      }),
    );
    expect(listActions(statements).filter((action) => /Delete|Bypass|GetObject$/.test(action))).toEqual([]);
    expect(listActions(statements)).toContain('kms:Decrypt');
    expect(JSON.stringify(template.findResources('AWS::CloudWatch::Alarm'))).toContain('LOCKS_NOT_RENEWED');
  }
  expect(listConfigActions(templates)).toContain('s3:PutObjectRetention');
});

test('in compliance mode without `renew`, nothing more is locked', () => {
  const templates = synthesize({ mode: 'compliance' });
  expect(JSON.stringify(templates.map((template) => template.toJSON()))).not.toMatch(/RenewLocks|coversRecovery/);
  expect(listConfigActions(templates).toSorted()).toEqual(['s3:AbortMultipartUpload', 's3:GetObject', 's3:PutObject']);
});
