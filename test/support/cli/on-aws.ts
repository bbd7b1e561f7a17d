import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { type FakeExecution, startFakeStepFunctions } from '../../fakes/aws/step-functions.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { readTestTime } from '../clock.ts';
import { buildToyRun, createToySteps, generateKeys, type ToyFixture } from '../sets/toy-sets.ts';

export const DEPLOYMENT = { account: '111111111111', region: 'eu-central-1' };
export const MACHINE = buildStateMachineArn(DEPLOYMENT, getBackupMachineName('toy-net'));

const CONFIG = `network: toy-net
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - name: toy-1
    protocol: canton
    components:
      app: { rds: app-db, role: participant }
`;

/** Creates a folder with the config of a deployed network and its vault, with fakes of Step Functions and RDS. */
export async function startAwsFixture() {
  const fake = await startFakeStepFunctions(MACHINE);
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-on-aws-'));
  const fixture: ToyFixture = {
    vault: createFolderVault(join(cwd, 'vault')),
    keys: generateKeys(),
    now: readTestTime,
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await writeFile(join(cwd, 'signing-key.pem'), fixture.keys.privateKey, { mode: 0o600 });
  const rds = createFakeRds({ now: readTestTime });
  rds.addInstance('app-db');
  const database = await rds.serve();
  const before = { ...process.env };
  Object.assign(process.env, {
    // The default for all other services, so that no request leaves the test.
    AWS_ENDPOINT_URL: database.origin,
    AWS_ENDPOINT_URL_RDS: database.origin,
    AWS_ENDPOINT_URL_SFN: fake.endpoint,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  return {
    fake,
    cwd,
    fixture,
    [Symbol.asyncDispose]: async () => {
      process.env = before;
      await fake[Symbol.asyncDispose]();
      await database[Symbol.asyncDispose]();
      await rm(cwd, { recursive: true, force: true });
    },
  };
}

/** The toy steps that stand in for the deployed steps of an execution. */
export function createExecutionSteps(fixture: ToyFixture, { input }: FakeExecution) {
  const { slot, reason, node } = JSON.parse(input).run;
  return createToySteps(fixture, buildToyRun(slot, { reason, node }));
}
