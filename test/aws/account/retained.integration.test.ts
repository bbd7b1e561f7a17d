import { KMSClient } from '@aws-sdk/client-kms';
import { S3Client } from '@aws-sdk/client-s3';
import { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { describe, expect, test } from '@jest/globals';
import {
  findRetainedResources,
  findRetainedSecondVault,
  findRetainedSecrets,
  isVaultStackDeployed,
} from '#aws/account/retained.ts';

const keyNumber = (n: number) => `arn:aws:kms:eu-central-1:111111111111:key/00000000-0000-4000-8000-00000000000${n}`;
const SECRET = { Name: 'ledgerhold/acme/validator-1/identities', ARN: 'arn:secret', KmsKeyId: keyNumber(4) };
const ENCRYPTION = { Rules: [{ ApplyServerSideEncryptionByDefault: { KMSMasterKeyID: keyNumber(1) } }] };

type Answers = Readonly<Record<string, (input: Readonly<Record<string, unknown>>) => object>>;

const ANSWERS: Answers = {
  GetBucketEncryptionCommand: () => ({ ServerSideEncryptionConfiguration: ENCRYPTION }),
  GetBucketLoggingCommand: () => ({ LoggingEnabled: { TargetBucket: 'acme-logs' } }),
  DescribeKeyCommand: ({ KeyId }) => {
    if (String(KeyId).startsWith('alias/')) throw Object.assign(new Error('none'), { name: 'NotFoundException' });
    return { KeyMetadata: { KeyState: 'Enabled' } };
  },
  ListStateMachinesCommand: () => ({ stateMachines: [{ name: 'ledgerhold-acme-b_Backup' }] }),
  // Two pages. The filter of Secrets Manager ignores case.
  ListSecretsCommand: ({ NextToken }) =>
    NextToken === undefined
      ? { SecretList: [{ Name: 'Ledgerhold/acme/x', ARN: 'arn:other' }], NextToken: 'more' }
      : { SecretList: [SECRET] },
};

/** Clients that make no call. */
function clientsWith(others: Answers) {
  const answers = { ...ANSWERS, ...others };
  const send = async (command: { readonly constructor: { readonly name: string }; readonly input: object }) =>
    answers[command.constructor.name]?.({ ...command.input });
  const options = { region: 'eu-central-1' };
  return {
    bucket: { client: Object.assign(new S3Client(options), { send }), bucket: 'acme-vault' },
    kms: Object.assign(new KMSClient(options), { send }),
    secrets: Object.assign(new SecretsManagerClient(options), { send }),
    sfn: Object.assign(new SFNClient(options), { send }),
  };
}

const found = (others: Answers = {}) =>
  findRetainedResources(clientsWith(others), { network: 'acme', signing: keyNumber(3), backups: keyNumber(2) });

test('the AWS resources that a deleted vault stack left behind are found', async () => {
  expect(await found()).toEqual({
    bucket: 'acme-vault',
    accessLogs: 'acme-logs',
    keys: { vault: keyNumber(1), backups: keyNumber(2), signing: keyNumber(3), identities: keyNumber(4) },
    secrets: ['arn:secret'],
  });
});

test('the search for a deleted stack’s resources finds its remaining KMS keys even if some are gone', async () => {
  const { keys } = await findRetainedResources(clientsWith({}), { network: 'acme' });
  expect(keys).toEqual({ vault: keyNumber(1), identities: keyNumber(4) });
});

test('the off-site vault’s KMS key is found after its stack is deleted, if the bucket remains', async () => {
  expect(await findRetainedSecondVault(clientsWith({}), 'alias/second')).toEqual({
    key: keyNumber(1),
    accessLogs: 'acme-logs',
  });
  const missing = Object.assign(new Error('none'), { name: 'NoSuchBucket', $metadata: { httpStatusCode: 404 } });
  const GetBucketEncryptionCommand = () => {
    throw missing;
  };
  expect(await findRetainedSecondVault(clientsWith({ GetBucketEncryptionCommand }), 'alias/second')).toBeUndefined();
});

describe('retained resources in a deployed network', () => {
  /** Its stacks have a key for secrets, and so the aliases. */
  const deployed = (Arn: string): Answers => ({
    DescribeKeyCommand: () => ({ KeyMetadata: { KeyState: 'Enabled', Arn } }),
  });

  test('a KMS key that a deployed stack still uses is not listed as left over from a deleted stack', async () => {
    const clients = clientsWith(deployed(keyNumber(4)));
    expect([await isVaultStackDeployed(clients, 'acme'), await isVaultStackDeployed(clientsWith({}), 'acme')]).toEqual([
      true,
      false,
    ]);
    expect(await findRetainedSecrets(clients, 'acme')).toEqual({ keys: {}, secrets: ['arn:secret'] });
  });

  test('Ledgerhold counts as deployed on AWS if its backup state machine exists in Step Functions', async () => {
    const ListStateMachinesCommand: Answers[string] = ({ nextToken }) =>
      nextToken === undefined
        ? { stateMachines: [], nextToken: 'more' }
        : { stateMachines: [{ name: 'ledgerhold-acme_Backup' }] };
    expect(await isVaultStackDeployed(clientsWith({ ListStateMachinesCommand }), 'acme')).toBe(true);
  });

  test('the KMS key that encrypted a deleted stack’s secrets is listed as left over from that stack', async () => {
    expect(await findRetainedSecrets(clientsWith({}), 'acme')).toMatchObject({ keys: { identities: keyNumber(4) } });
  });

  test('a secret left by a deleted AWS stack is not reused if the new stack has a different KMS key', async () => {
    const remedy = expect.stringContaining(`update-secret --secret-id ${SECRET.Name} --kms-key-id ${keyNumber(5)}`);
    const refused = { name: 'RetainedUnusable', remedy };
    await expect(findRetainedSecrets(clientsWith(deployed(keyNumber(5))), 'acme')).rejects.toMatchObject(refused);
  });
});

const DeletionDate = new Date('2026-12-30T00:00:00Z');

test.each<[string, Answers, string]>([
  [
    'a key that is being deleted',
    { DescribeKeyCommand: () => ({ KeyMetadata: { KeyState: 'PendingDeletion', DeletionDate } }) },
    'cancel-key-deletion',
  ],
  [
    'a secret that is being deleted',
    { ListSecretsCommand: () => ({ SecretList: [{ ...SECRET, DeletedDate: DeletionDate }] }) },
    'restore-secret',
  ],
  ['a bucket without a key of its own', { GetBucketEncryptionCommand: () => ({}) }, 'VaultForConfig'],
])('the search for a deleted stack’s resources refuses %s, and says what to do', async (_, answers, remedy) => {
  const refused = { name: 'RetainedUnusable', remedy: expect.stringContaining(remedy) };
  await expect(found(answers)).rejects.toMatchObject(refused);
});
