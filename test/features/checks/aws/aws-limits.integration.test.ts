import { describe, expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { awsConfigCheck } from '#features/checks/aws/aws-config.ts';
import { lambdaConcurrencyCheck } from '#features/checks/aws/lambda-concurrency.ts';
import { catchAccessDeniedAsWarning } from '#features/doctor/deploy/check.ts';
import { serve } from '#test/support/loopback.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const buildConfig = (nodes: readonly object[]) =>
  parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify({ network: 'acme', aws, nodes }));
const buildNode = (name: string) => ({ name, protocol: 'canton', components: { participant: { rds: name } } });

describe('the check of Lambda’s concurrency', () => {
  async function check(nodeCount: number, status: number, answer: object) {
    await using lambda = await serve((_, response) => void response.writeHead(status).end(JSON.stringify(answer)));
    Object.assign(process.env, {
      AWS_ENDPOINT_URL_LAMBDA: lambda.origin,
      AWS_ACCESS_KEY_ID: 'key',
      AWS_SECRET_ACCESS_KEY: 'dummy',
    });
    const config = buildConfig(Array.from({ length: nodeCount }, (_, index) => buildNode(`node-${index}`)));
    return await catchAccessDeniedAsWarning(() =>
      lambdaConcurrencyCheck.run({ config, setNodes: [], clock: { now: () => new Date(0) } }),
    );
  }

  const allow = (quota: number, unreserved = quota) => ({
    AccountLimit: { ConcurrentExecutions: quota, UnreservedConcurrentExecutions: unreserved },
  });

  test('a new account’s quota is a warning, with the request for a higher one', async () => {
    expect(await check(1, 200, allow(10))).toEqual([
      {
        level: 'warn',
        problem: 'LAMBDA_QUOTA_LOW',
        text: expect.stringMatching(/can run 10 .* may need 11/),
        remedy: expect.stringContaining('--quota-code L-B99A9384 --desired-value 1100 --region eu-central-1'),
      },
    ]);
  });

  test('the usual quota suffices for a fleet, unless other functions have reserved it', async () => {
    expect(await check(100, 200, allow(1000))).toMatchObject([{ level: 'ok' }]);
    expect(await check(100, 200, allow(2000, 100))).toMatchObject([
      { level: 'warn', remedy: expect.stringContaining('--desired-value 2120') },
    ]);
  });

  test.each([
    ['the permission is missing', 403, { __type: 'AccessDeniedException' }],
    ['Lambda fails', 500, {}],
    ['the answer is empty', 200, {}],
  ])('it is not checked, and no failure, if %s', async (_, status, answer) => {
    expect(await check(1, status, answer)).toEqual([
      {
        level: 'warn',
        isSkipped: true,
        problem: 'LAMBDA_QUOTA_UNREAD',
        text: expect.stringMatching(/^not checked: the account’s/),
        remedy: expect.stringContaining('lambda:GetAccountSettings'),
      },
    ]);
  });
});

test('only a node with a secret and backups less than 15 minutes apart exceeds the versions of Secrets Manager', async () => {
  const clientSecret = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf' };
  const auth = { tokenUrl: 'https://127.0.0.1:9/token', clientId: 'backup', clientSecret };
  const users = { protocol: 'canton-users', ledgerApi: 'https://127.0.0.1:9', auth };
  const config = buildConfig([
    { ...users, name: 'frequent', every: '10 minutes' },
    { ...users, name: 'disabled', every: '10 minutes', enabled: false },
    { ...users, name: 'rare', every: '15 minutes' },
    { ...buildNode('no-secret'), every: '10 minutes' },
  ]);

  const findings = await awsConfigCheck.run({ config, names: undefined, isDeploying: true });
  const overruns = findings.filter(({ text }) => text.includes('Secrets Manager'));
  expect(overruns).toMatchObject([{ level: 'warn', subject: 'frequent' }]);
});
