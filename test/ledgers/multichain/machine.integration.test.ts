import { randomUUID } from 'node:crypto';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CloudWatchClient, PutMetricDataCommand } from '@aws-sdk/client-cloudwatch';
import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { AccountRootPrincipal, type IRole, Role } from 'aws-cdk-lib/aws-iam';
import { Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { mockClient } from 'aws-sdk-client-mock';
import { Ledgerhold } from '#lib/cdk.ts';
import { makeNetwork } from '#test/fakes/multichain/network.ts';
import { startNode } from '#test/fakes/multichain/node.ts';
import { createLoopbackCertificate } from '#test/support/certificate.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { useRealTime } from '#test/support/clock.ts';
import { deploy } from '#test/support/deployment/deployment.ts';
import { password, startNodeWithAllKeys } from '#test/support/multichain/multichain.ts';

const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:rpc-AbCdEf';

useRealTime();

test('a machine backs up a MultiChain node from its props, and the role that restores brings it back', async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-machine-'));
  const network = makeNetwork(3);
  const node = await startNodeWithAllKeys(network);
  const app = new App({ outdir: join(home.path, 'out') });
  const stack = new Stack(app, 'Ledger', { env: { account: '111111111111', region: 'eu-central-1' } });
  const machine = new Role(stack, 'Machine', { roleName: 'miner', assumedBy: new AccountRootPrincipal() }) as IRole;
  const login = { rpc: node.origin, rpcPassword: Secret.fromSecretCompleteArn(stack, 'Rpc', SECRET) };
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    nodes: [
      { name: 'master', protocol: 'multichain', blockchain: 'chain-1', ...login, acceptLoss: ['chain'], machine },
    ],
  }).grantRestore(new Role(stack, 'OnCall', { roleName: 'on-call', assumedBy: new AccountRootPrincipal() }));

  await using deployment = await deploy(app, {
    rds: [],
    secrets: { [SECRET]: password },
    members: {},
    enforced: ['Machine', 'OnCall'],
    deployedAt: new Date(0),
    certificate: (await createLoopbackCertificate()).cert.toString(),
    runTask: async () => {},
  });
  await deployment.fireSchedules(new Date().toISOString(), (path) => path.includes('/Config/'));
  mockClient(CloudWatchClient).on(PutMetricDataCommand).rejects({ name: 'AccessDenied', message: 'not allowed' });
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: deployment.aws.origin,
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: 'miner',
    AWS_SECRET_ACCESS_KEY: randomUUID(),
    AWS_EC2_METADATA_DISABLED: 'true',
    XDG_STATE_HOME: home.path,
  });

  const { stderr, exit } = await runCli(['--stack', 'Ledger', 'serve', '--once'], { cwd: home.path });
  expect(stderr).toMatch(/backup master\/1 finished.*CloudWatch has not accepted this machine’s report/s);
  expect(exit).not.toBe(0);

  const balances = node.answer('getmultibalances');
  await node[Symbol.asyncDispose]();
  await using fresh = await startNode({ chain: network.chain, password, port: Number(new URL(node.origin).port) });
  process.env['AWS_ACCESS_KEY_ID'] = 'on-call';
  const restore = (...args: string[]) =>
    runCli(['--stack', 'Ledger', 'restore', ...args, '--json'], { cwd: home.path });
  expect((await restore('plan', '--out', 'plan.json')).json()).toMatchObject({ code: 'PLANNED' });
  expect((await restore('apply', 'plan.json', '--fenced', '--identity', 'kms')).json()).toMatchObject({
    code: 'RESTORED',
  });
  expect(fresh.answer('getmultibalances')).toEqual(balances);
  expect(deployment.aws.denials).toEqual([]);
});
