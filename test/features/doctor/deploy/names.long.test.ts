import { CloudWatchClient, PutDashboardCommand } from '@aws-sdk/client-cloudwatch';
import { CreateAccessKeyCommand, CreateRoleCommand, CreateUserCommand, IAMClient } from '@aws-sdk/client-iam';
import { CreateAliasCommand, CreateKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { CreateSecretCommand, DeleteSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { CreateStateMachineCommand, DeleteStateMachineCommand, SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createResourceExistenceChecks } from '#aws/account/account-before-deploy.ts';
import { createDashboardExistsCheck } from '#aws/account/dashboards.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import { catchAccessDeniedAsWarning, type DeployContext } from '#features/doctor/deploy/check.ts';
import { createNameAvailabilityCheck } from '#features/doctor/deploy/names.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { type Ministack, startMinistack } from '#test/support/emulators/ministack.ts';

const CONFIG = `
network: acme
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - name: validator-1
    protocol: splice
    identities: { url: 'https://wallet.example.com/api/validator', auth: { tokenUrl: 'https://auth.example.com/token', clientId: backup, clientSecret: { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:validator-AbCdEf' } } }
    components: { validator-app: { rds: validator-app }, participant: { rds: participant } }
members: [{ id: bank-a, account: '222222222222', bucket: bank-a-files, region: eu-central-1 }]
`;
const SECRET = 'ledgerhold/acme/validator-1/identities';
const ROLE = 'ledgerhold-acme_Delivery';

describeWithEmulator('ministack', 'the names of a network in an account', (python) => {
  let ministack: Ministack;
  let clients: ReturnType<typeof clientsOf>;

  beforeAll(async () => {
    ministack = await startMinistack(python, { enforced: true });
    clients = clientsOf();
  });
  afterAll(() => ministack?.stop());

  const clientsOf = () => ({
    cloudWatch: new CloudWatchClient(ministack.connection),
    iam: new IAMClient(ministack.connection),
    kms: new KMSClient(ministack.connection),
    secrets: new SecretsManagerClient(ministack.connection),
    sfn: new SFNClient(ministack.connection),
  });

  function found(credentials = ministack.connection.credentials): Promise<readonly CheckFinding[]> {
    const connection = { ...ministack.connection, credentials };
    const check = createNameAvailabilityCheck(async (region) => ({
      ...createResourceExistenceChecks(region, connection),
      hasDashboard: createDashboardExistsCheck(region, connection),
    }));
    const config = parseConfigForCdkDeploy('ledgerhold.yaml', CONFIG);
    return catchAccessDeniedAsWarning(() => check.run({ config, nodes: [] } as unknown as DeployContext));
  }

  test('doctor reports AWS resource names that are already taken before a deployment', async () => {
    expect(await found()).toEqual([{ level: 'ok', text: '3 names are free' }]);

    await clients.cloudWatch.send(new PutDashboardCommand({ DashboardName: 'ledgerhold-acme', DashboardBody: '{}' }));
    const Statement = [{ Effect: 'Allow', Action: 'sts:AssumeRole', Principal: { Service: 'states.amazonaws.com' } }];
    const AssumeRolePolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
    const { Role } = await clients.iam.send(new CreateRoleCommand({ RoleName: ROLE, AssumeRolePolicyDocument }));
    await clients.secrets.send(new CreateSecretCommand({ Name: SECRET, SecretString: 'x' }));
    expect(await found()).toMatchObject([
      { level: 'fail', text: expect.stringContaining('the dashboard ledgerhold-acme exists') },
      { level: 'fail', text: expect.stringContaining(`the role ${ROLE} exists`) },
      { level: 'fail', text: `the secret ${SECRET} of an earlier deployment exists` },
    ]);

    await clients.secrets.send(new DeleteSecretCommand({ SecretId: SECRET }));
    expect((await found())[2]).toMatchObject({
      text: `the secret ${SECRET} is being deleted, and its name is taken until then`,
      remedy: expect.stringContaining('restore-secret'),
    });

    // A stack of the first release has no alias.
    const definition = JSON.stringify({ StartAt: 'Done', States: { Done: { Type: 'Succeed' } } });
    const machine = { name: 'ledgerhold-acme_Backup', definition, roleArn: Role?.Arn };
    const { stateMachineArn } = await clients.sfn.send(new CreateStateMachineCommand(machine));
    expect(await found()).toEqual([{ level: 'ok', text: 'acme is deployed already, with its names' }]);
    await clients.sfn.send(new DeleteStateMachineCommand({ stateMachineArn }));

    const { KeyMetadata } = await clients.kms.send(new CreateKeyCommand({}));
    const alias = { AliasName: 'alias/ledgerhold-acme_Vault', TargetKeyId: KeyMetadata?.KeyId };
    await clients.kms.send(new CreateAliasCommand(alias));
    expect(await found()).toEqual([{ level: 'ok', text: 'acme is deployed already, with its names' }]);
  });

  test('doctor skips the check for AWS name clashes with a warning if access is denied', async () => {
    await clients.iam.send(new CreateUserCommand({ UserName: 'nobody' }));
    const { AccessKey } = await clients.iam.send(new CreateAccessKeyCommand({ UserName: 'nobody' }));
    const { AccessKeyId: accessKeyId = '', SecretAccessKey: secretAccessKey = '' } = AccessKey ?? {};
    const findings = await found({ accessKeyId, secretAccessKey });
    expect(findings).toMatchObject([{ level: 'warn', text: expect.stringMatching(/^not checked: .*AccessDenied/) }]);
  });
});
