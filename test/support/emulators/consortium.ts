import { execFile } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { CreateRoleCommand, IAMClient, PutRolePolicyCommand } from '@aws-sdk/client-iam';
import { KMSClient } from '@aws-sdk/client-kms';
import { ListExecutionsCommand, SFNClient } from '@aws-sdk/client-sfn';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { createKmsSigner } from '#aws/kms/kms-signer.ts';
import { getDeliveryDispatchMachineName, getMemberDeliveryMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { pollUntilDefined } from '../processes.ts';
import { bootstrapAccount, createCdkApp, runStateMachine } from './deployed-app.ts';
import { findEmulatorBin } from './emulator.ts';
import { type Ministack, REGION } from './ministack.ts';
import { runLedgerhold } from './operator.ts';
import { type Credentials, sendSignedRequest } from './signed-call.ts';

export const ACCOUNTS_SHIM = join(import.meta.dirname, 'accounts-shim.py');

function withCredentials(ministack: Ministack, credentials: Credentials): Ministack {
  const { accessKeyId, secretAccessKey, sessionToken } = credentials;
  const keys = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey };
  // `true` stands for Docker, so no image is built.
  const own = { CDK_DOCKER: 'true', HOME: ministack.home, ...(sessionToken && { AWS_SESSION_TOKEN: sessionToken }) };
  return {
    ...ministack,
    env: { ...ministack.env, ...keys, ...own },
    connection: { ...ministack.connection, credentials },
  };
}

const asRoot = (ministack: Ministack, accessKeyId: string): Ministack =>
  withCredentials(ministack, { ...ministack.connection.credentials, accessKeyId });

/** The emulator as a new role of `account` sees it, which its own account allows everything on `Resource`. */
export async function assumeNewRole(ministack: Ministack, account: string, RoleName: string, Resource = '*') {
  const { connection } = asRoot(ministack, account);
  const iam = new IAMClient(connection);
  const allow = (what: object) => JSON.stringify({ Version: '2012-10-17', Statement: [{ Effect: 'Allow', ...what }] });
  const trust = allow({ Action: 'sts:AssumeRole', Principal: { AWS: `arn:aws:iam::${account}:root` } });
  const { Role } = await iam.send(new CreateRoleCommand({ RoleName, AssumeRolePolicyDocument: trust }));
  await iam.send(
    new PutRolePolicyCommand({ RoleName, PolicyName: 'own', PolicyDocument: allow({ Action: '*', Resource }) }),
  );
  const { Credentials: session } = await new STSClient(connection).send(
    new AssumeRoleCommand({ RoleArn: Role?.Arn, RoleSessionName: 'test' }),
  );
  return withCredentials(ministack, {
    accessKeyId: session?.AccessKeyId ?? '',
    secretAccessKey: session?.SecretAccessKey ?? '',
    sessionToken: session?.SessionToken ?? '',
  });
}

/** Deploys the construct into `account`, and saves its public key. */
export async function deployOperator(ministack: Ministack, account: string, props: object) {
  const root = asRoot(ministack, account);
  const env = { account, region: REGION };
  const app = await createCdkApp(root, '', { props: JSON.stringify({ env, network: 'acme', ...props }) });
  await rm(join(root.home, 'ledgerhold.yaml'));
  await bootstrapAccount(root);
  await app.cdk('deploy', '--require-approval', 'never', '--app', 'node test/support/emulators/consortium-app.ts');
  const { signing, vault } = JSON.parse(await app.output('LedgerholdConfig'));
  const publicKey = join(root.home, `${account}.pem`);
  await writeFile(publicKey, await createKmsSigner(new KMSClient(root.connection), signing.kms).publicKeyPem());
  const api = `${root.endpoint}/_aws/execute-api/${/\/\/(\w+)\./.exec(await app.output('Url'))?.[1]}/v1`;
  const sfn = new SFNClient(root.connection);
  const machines = [getDeliveryDispatchMachineName('acme'), getMemberDeliveryMachineName('acme')];
  const isIdle = async () => {
    for (const name of machines) {
      const running = { stateMachineArn: buildStateMachineArn(env, name), statusFilter: 'RUNNING' } as const;
      if ((await sfn.send(new ListExecutionsCommand(running))).executions?.length) return undefined;
    }
    return true;
  };
  return {
    root,
    api,
    publicKey,
    bucket: vault.s3.bucket as string,
    run: (...args: string[]) => runLedgerhold(root, '--stack', 'Consortium', ...args),
    execute: (name: string, input: object) => runStateMachine(sfn, buildStateMachineArn(env, name), input),
    waitForDeliveries: () => pollUntilDefined(isIdle, 'the end of the deliveries', 500),
    async call({ connection }: Ministack, method: string, path: string, body?: object) {
      const at = { url: api, region: REGION, credentials: connection.credentials };
      const { status, text } = await sendSignedRequest(at, method, path, {
        agent: connection.requestHandler.httpsAgent,
        body,
      });
      return { status, json: JSON.parse(text) };
    },
  };
}
export type Operator = Awaited<ReturnType<typeof deployOperator>>;

/** Runs the manual's commands for joining with curl, as `member`. `query` is added to the request for the template. */
export async function joinWithCurl(who: Ministack, member: string, api: string, query = ''): Promise<string> {
  const manual = await readFile(join(import.meta.dirname, '../../../docs/member-api.md'), 'utf8');
  const [, commands = 'false'] = /```sh\n(api\(\).*?)```/s.exec(manual) ?? [];
  const script = commands.replaceAll('bank-a', member).replace('for=cloudformation', `$&${query}`);
  const PATH = [findEmulatorBin('aws-cli'), process.env['PATH']].join(delimiter);
  const env = { ...who.env, PATH, LEDGERHOLD_API: api, CURL_CA_BUNDLE: who.env['AWS_CA_BUNDLE'] };
  return (await promisify(execFile)('bash', ['-euo', 'pipefail', '-c', script], { cwd: who.home, env })).stdout;
}
