import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse } from 'yaml';
import { getBackupMachineName, getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { startFakeStepFunctions } from '../../fakes/aws/step-functions.ts';
import { ServiceFault, serveAwsJson } from '../aws-json.ts';
import { runCli } from '../cli/cli.ts';
import { readRequestBody, serve } from '../loopback.ts';
import { deployToFakeRds } from './deployed-rds.ts';

export const OWN_KEY = 'arn:aws:kms:eu-central-1:111111111111:key/11111111-1111-1111-1111-111111111111';
export const OTHER_KEY = OWN_KEY.replace(/1$/, '2');
export const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:ledger-AbCdEf';

export const IN_STACK = { TagList: [{ Key: 'aws:cloudformation:stack-name', Value: 'Ledger' }] };

/** No PostgreSQL and no node stand behind the fakes, so a person confirms these. */
export const UNSEEN = [
  'stop-bank',
  'restore-bank-1',
  'restore-bank-1-log',
  'compare',
  'other-databases',
  'answers-bank',
  'additions-bank',
  'start-bank',
  'moving-bank',
];

/** The stack `Ledger` on fakes of RDS, CloudFormation, KMS, Secrets Manager and Step Functions. Its one backup is an hour old. */
export async function startStack({ isCluster = false, more = '' } = {}) {
  const component = `{ ${isCluster ? 'rdsCluster' : 'rds'}: ledger, masterSecret: '${SECRET}' }`;
  const network = await deployToFakeRds(
    `  - { name: bank, protocol: canton, components: { participant: ${component} } }\n${more}`,
  );
  const { rds, folder, now } = network;
  network.shiftClock(-3_600_000);
  if (isCluster) {
    const DBClusterMembers = ['reader', 'writer'].map((id) => ({
      DBInstanceIdentifier: id,
      IsClusterWriter: id === 'writer',
    }));
    rds.addCluster('ledger', { ...IN_STACK, DbClusterResourceId: 'cluster-FIRST', DBClusterMembers });
    rds.addInstance('writer', { DbiResourceId: 'db-WRITER' });
    rds.addInstance('reader', { DbiResourceId: 'db-READER', DBInstanceClass: 'db.t4g.medium' });
  } else rds.addInstance('ledger', { ...IN_STACK, DbiResourceId: 'db-FIRST' });
  await network.backUp('bank');
  network.shiftClock(3_600_000);

  const password: string = randomUUID();
  const secrets = new Map([[SECRET, { username: 'postgres', password }]]);
  const readSecret = ({ SecretId }: { SecretId: string }) => {
    if (!secrets.has(SecretId)) throw new ServiceFault('ResourceNotFoundException');
    return { SecretString: JSON.stringify(secrets.get(SecretId)), VersionIdsToStages: { one: ['AWSCURRENT'] } };
  };
  const services = await serveAwsJson({
    GetSecretValue: readSecret,
    DescribeSecret: readSecret,
    DescribeKey: ({ KeyId }: { KeyId: string }) => ({
      KeyMetadata: { KeyState: rds.state.disabledKeys.has(KeyId) ? 'Disabled' : 'Enabled' },
    }),
  });
  const deployed = { status: 'UPDATE_COMPLETE', policy: 'Delete' };
  const formation = await serveStack(folder, deployed);
  const sfn = await startFakeStepFunctions(
    buildStateMachineArn(rds.state, getBackupMachineName('acme')),
    buildStateMachineArn(rds.state, getRecoveryMachineName('acme')),
  );
  sfn.onStart = ({ succeed, fail }) =>
    network.backUp('bank').then(
      (sealed) => succeed({ claimSlot: { outcome: 'taken', fence: 1, set: sealed.set }, sealManifest: sealed }),
      (error: Error) => fail(error.name, error.message),
    );
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_CLOUDFORMATION: formation.origin,
    AWS_ENDPOINT_URL_KMS: services.origin,
    AWS_ENDPOINT_URL_SECRETS_MANAGER: services.origin,
    AWS_ENDPOINT_URL_SFN: sfn.endpoint,
  });
  let send: ((signal: 'SIGTERM') => void) | undefined;
  const json = async (...args: readonly string[]) => {
    network.shiftClock(1000);
    return (
      await runCli(['--stack', 'Ledger', '--json', ...args], {
        cwd: folder,
        now,
        onStart: (each) => void (send = each),
      })
    ).json();
  };
  return {
    ...network,
    password,
    secrets,
    deployed,
    sfn,
    json,
    /** Does not wait the five minutes by which the log is behind. */
    run: (...args: readonly string[]) =>
      json('restore', 'run', '--fenced', ...args, '--skip', 'last-commits', '--done', ...UNSEEN),
    interrupt: () => send?.('SIGTERM'),
    [Symbol.asyncDispose]: async () => {
      for (const each of [services, formation, sfn, network]) await each[Symbol.asyncDispose]();
    },
  };
}

export type TestStack = Awaited<ReturnType<typeof startStack>>;

/** Answers `DescribeStacks` with the folder's config, and `GetTemplate`. */
const serveStack = (folder: string, deployed: Record<'status' | 'policy', string>) =>
  serve(async (request, response) => {
    const action = new URLSearchParams(await readRequestBody(request)).get('Action');
    const config = JSON.stringify(
      parse((await readFile(join(folder, 'ledgerhold.yaml'), 'utf8')).replaceAll('./', `${folder}/`)),
    );
    const policies = { DeletionPolicy: deployed.policy, UpdateReplacePolicy: deployed.policy };
    const Resources = {
      Database: { Type: 'AWS::RDS::DBInstance', ...policies },
      Secret: { Type: 'AWS::SecretsManager::Secret', ...policies },
      Topic: { Type: 'AWS::SNS::Topic' },
    };
    const output = `<OutputKey>LedgerholdConfig</OutputKey><OutputValue>${config}</OutputValue>`;
    const stack = `<StackId>arn:aws:cloudformation:eu-central-1:111111111111:stack/Ledger/1</StackId><StackStatus>${deployed.status}</StackStatus><Outputs><member>${output}</member></Outputs>`;
    const result =
      action === 'GetTemplate'
        ? `<TemplateBody>${JSON.stringify({ Resources })}</TemplateBody>`
        : `<Stacks><member>${stack}</member></Stacks>`;
    response.end(`<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`);
  });
