import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { getFixedDashboardName, listFixedRoleNames, listNewSecretNames } from '#features/doctor/deploy/names.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const SECRET = "{ secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:x-AbCdEf' }";
const CONFIG = `
network: acme
aws: { account: '111111111111', region: eu-central-1 }
secondVault: { s3: { bucket: acme-second, region: eu-west-1, account: '222222222222' } }
members: [{ id: bank-a, account: '333333333333', bucket: bank-a-files, region: eu-central-1 }]
nodes:
  - name: validator-1
    protocol: splice
    identities: { url: 'https://wallet.example.com/api/validator', auth: { tokenUrl: 'https://auth.example.com/token', clientId: backup, clientSecret: ${SECRET} } }
    components: { validator-app: { rds: validator-app }, participant: { rds: participant } }
  - name: node-1
    protocol: multichain
    blockchain: my-chain
    rpc: https://node.example.com:2748
    auth: { user: multichainrpc, password: ${SECRET} }
`;

test.each([
  ['in the first Region', CONFIG],
  ['in a further Region', CONFIG.replace('region: eu-central-1 }', 'region: eu-central-1, regionInNames: true }')],
])('`doctor` checks for name clashes with every dashboard, IAM role and secret that is deployed %s', (_where, text) => {
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', text);
  const app = new App({ context: { [UNBUNDLED]: true } });
  const templates = createBackupStacks(app, config).map((stack) => Template.fromStack(stack));
  const named = (type: string, property: string): string[] =>
    templates.flatMap((template) =>
      Object.values(template.findResources(type)).flatMap(({ Properties }) => Properties?.[property] ?? []),
    );
  expect(listFixedRoleNames(config).toSorted()).toEqual(named('AWS::IAM::Role', 'RoleName').toSorted());
  expect(listNewSecretNames(config).toSorted()).toEqual(named('AWS::SecretsManager::Secret', 'Name').toSorted());
  expect([getFixedDashboardName(config)]).toEqual(named('AWS::CloudWatch::Dashboard', 'DashboardName'));
  expect(listNewSecretNames(config)).toHaveLength(2);
});
