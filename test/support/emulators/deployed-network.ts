import { KMSClient } from '@aws-sdk/client-kms';
import { RDSClient } from '@aws-sdk/client-rds';
import { S3Client } from '@aws-sdk/client-s3';
import { SFNClient } from '@aws-sdk/client-sfn';
import { createS3Vault } from '#aws/s3/vault.ts';
import { RunRequest } from '#core/sets/run.ts';
import type { Vault } from '#core/vault.ts';
import { createDatabase } from '#scripts/emulator/rds.ts';
import {
  bootstrapAccount,
  createCdkApp,
  type DeployedApp,
  type ExecutionResult,
  runStateMachine,
} from './deployed-app.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from './ministack.ts';

export { createDatabase };

/** The stack of every config here. */
export const STACK = 'Ledgerhold-acme';

/** The config keys besides `nodes`: the AWS account and Region, and required keys that the stack ignores. */
export const COMMON_CONFIG = `
network: acme
aws: { account: '${ACCOUNT}', region: ${REGION}, drills: false }
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
`;

const CONFIG = `${COMMON_CONFIG}
nodes:
  - name: synchronizer-1
    protocol: canton
    every: 4 hours
    components:
      participant: { rds: acme-participant }
      mediator: { rds: acme-mediator }
    probe: false
`;

const components = ['participant', 'mediator'].map((name) => ({ component: name, role: name }));

/** The input of a run of the one node that is deployed. */
export const buildRunRequest = (slot: string) =>
  RunRequest.parse({
    network: 'acme',
    node: 'synchronizer-1',
    protocol: 'canton',
    components,
    slot,
    reason: 'schedule',
    pollSeconds: 1,
    maxSpreadSeconds: 3600,
  });

/** A network of two ordered databases, deployed from its config to an emulator of its own. */
export interface DeployedNetwork extends AsyncDisposable {
  readonly ministack: Ministack;
  readonly app: DeployedApp;
  readonly vault: Vault;
  readonly bucket: string;
  readonly s3: S3Client;
  readonly kms: KMSClient;
  readonly rds: RDSClient;
  readonly run: (input: unknown) => Promise<ExecutionResult>;
  /** One execution of the state machine that retention's schedule starts. */
  readonly retain: () => Promise<ExecutionResult>;
}

export interface NetworkOptions {
  readonly enforced?: boolean;
  /** Default: one node of two databases, every 4 hours. Called before anything is deployed. */
  readonly config?: (ministack: Ministack) => Promise<string>;
  /** Further arguments of `cdk deploy`. */
  readonly deployArgs?: readonly string[];
}

export async function deployNetwork(python: string, options: NetworkOptions = {}): Promise<DeployedNetwork> {
  const ministack = await startMinistack(python, options);
  const config = (await options.config?.(ministack)) ?? CONFIG;
  const app = await createCdkApp(ministack, config);
  await bootstrapAccount(ministack);
  await app.cdk('deploy', '--require-approval', 'never', ...(options.deployArgs ?? []));
  const s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
  const { connection } = ministack;
  const sfn = new SFNClient(connection);
  const kms = new KMSClient(connection);
  const rds = new RDSClient(connection);
  for (const name of ['acme-participant', 'acme-mediator']) await createDatabase(rds, name);
  const [bucket = '', prefix = ''] = (await app.output('Vault')).replace('s3://', '').split('/');
  const backup = await app.output('BackupArn');
  const retention = await app.output('RetentionArn');
  return {
    ministack,
    app,
    bucket,
    s3,
    kms,
    rds,
    vault: createS3Vault({ client: s3, bucket, prefix }),
    run: (input) => runStateMachine(sfn, backup, input),
    retain: () => runStateMachine(sfn, retention, {}),
    [Symbol.asyncDispose]: async () => {
      for (const client of [s3, sfn, kms, rds]) client.destroy();
      await ministack.stop();
    },
  };
}
