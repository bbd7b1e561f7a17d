import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KMSClient } from '@aws-sdk/client-kms';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { parse } from 'yaml';
import { writeRetainedResourcesIntoConfig } from '#features/setup/adopt-retained.ts';
import { toNewConfigJson, writeExampleProject } from '#features/setup/create-config.ts';
import { writeStackOutputsIntoConfig } from '#features/setup/import-outputs.ts';
import { installPostgres } from '#features/setup/install-postgres.ts';
import * as json from '#features/setup/json.ts';
import { selectPostgresRelease } from '#io/postgres/packages/fetch.ts';
import { createTestContext, loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

const configFile = 'ledgerhold.yaml';
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/1234abcd-12ab-34cd-56ef-1234567890ab';
const OUTPUTS = {
  VaultForConfig: '{ s3: { bucket: acme-vault, prefix: acme, region: eu-central-1 } }',
  SigningForConfig: `{ kms: '${KEY}' }`,
  EncryptionForConfig: `{ kms: '${KEY}' }`,
};
const UNDEPLOYED_CONFIG = `network: acme
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - { name: participant-1, protocol: canton, components: { participant: { rds: participant-1 } } }
`;

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-setup-'));
});
afterEach(() => rm(cwd, { recursive: true }));

const readConfig = async () => parse(await readFile(join(cwd, configFile), 'utf8'));

async function importOutputs() {
  await writeFile(join(cwd, configFile), UNDEPLOYED_CONFIG);
  await writeFile(join(cwd, 'outputs.json'), JSON.stringify({ 'Ledgerhold-acme': OUTPUTS }));
  return writeStackOutputsIntoConfig(createTestContext({ cwd }), { configFile, outputs: 'outputs.json' });
}

test('init keeps an existing .gitignore, and refuses to write the config twice', async () => {
  await writeFile(join(cwd, '.gitignore'), 'identity*.txt\n/keys.json\n');
  const create = () => writeExampleProject(createTestContext({ cwd }), { configFile, protocol: 'splice' });
  const created = await create();
  expect(created).toMatchObject({ unignored: [], gitignore: { isNew: false } });
  expect(await readFile(join(cwd, '.gitignore'), 'utf8')).toMatch(/^identity\*\.txt\n\/keys\.json\n.*signing-key/s);
  assertMatchesSchema(json.NewConfigJson, toNewConfigJson(created));
  await expect(create()).rejects.toMatchObject({ name: 'FileExists' });
});

test('the CloudFormation outputs of a deployed stack fill in the config’s vault and signing key', async () => {
  const { isChanged, ...imported } = await importOutputs();
  expect(isChanged).toBe(true);
  expect(await readConfig()).toMatchObject({ vault: { s3: { bucket: 'acme-vault' } }, signing: { kms: KEY } });
  assertMatchesSchema(json.StackOutputsJson, imported);
});

test('with a stack deployed, `init --retained` adds a deleted stack’s secrets to the config, but no KMS keys', async () => {
  const ARN = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:ledgerhold/acme/participant-1/identities-AbCdEf';
  const secret = { ARN, Name: 'ledgerhold/acme/participant-1/identities', KmsKeyId: KEY };
  mockClient(KMSClient).resolves({ KeyMetadata: { KeyId: KEY, Arn: KEY, KeyState: 'Enabled' } });
  mockClient(SecretsManagerClient).resolves({ SecretList: [secret] });
  mockClient(SFNClient).rejects('unexpected call');
  await importOutputs();
  const adopted = await writeRetainedResourcesIntoConfig(await loadTestContext({ cwd }));
  expect(adopted).toMatchObject({ isChanged: true, needsNewKeys: false });
  expect((await readConfig()).aws.retained).toEqual({ keys: {}, secrets: [ARN] });
  assertMatchesSchema(json.AdoptedResourcesJson, { file: adopted.file, retained: adopted.retained });
});

const testWherePackaged = `${process.platform} ${process.arch}` === 'linux x64' ? test : test.skip;

testWherePackaged('a cached PostgreSQL server is not downloaded again', async () => {
  const { version } = selectPostgresRelease(16);
  const folder = join(cwd, `postgres/server-${version}`);
  await mkdir(folder, { recursive: true });
  const ctx = createTestContext({ cwd, env: { LEDGERHOLD_CACHE: cwd, CONDA_CHANNEL_ALIAS: 'none' } });
  const result = await installPostgres(ctx, ['16']);
  expect(result).toEqual({ installed: [{ part: 'server', version, folder, kept: true }], hasServerWithoutIcu: true });
  assertMatchesSchema(json.PostgresInstallJson, { installed: result.installed });
});
