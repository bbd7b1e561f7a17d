import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { NetworkName } from '#core/names.ts';
import { Storage } from '#lib/storage/storage.ts';

test('a role in another Region may use the bucket’s key through S3 in the vault’s Region', () => {
  const app = new App();
  const createStack = (region: string) =>
    new Stack(app, region, { env: { account: '111111111111', region }, crossRegionReferences: true });
  const storage = new Storage(createStack('eu-west-1'), 'Storage', NetworkName.parse('acme'));
  const other = createStack('us-east-1');
  storage.grantRead(new Role(other, 'Reader', { assumedBy: new AccountRootPrincipal() }), ['*']);
  const policies = Template.fromStack(other).findResources('AWS::IAM::Policy');
  expect(JSON.stringify(policies)).toContain('"kms:ViaService":"s3.eu-west-1.');
});
