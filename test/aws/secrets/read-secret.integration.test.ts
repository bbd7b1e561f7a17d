import {
  GetSecretValueCommand,
  ResourceNotFoundException,
  SecretsManagerClient,
  SecretsManagerServiceException,
} from '@aws-sdk/client-secrets-manager';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { readSecretValue, SecretUnavailable } from '#aws/secrets/read-secret.ts';

const client = new SecretsManagerClient({ region: 'eu-central-1' });
const mock = mockClient(client);

describe('readSecretValue', () => {
  beforeEach(() => {
    mock.reset();
  });

  test('reading a Secrets Manager secret returns its text', async () => {
    mock.on(GetSecretValueCommand, { SecretId: 'db' }).resolves({ SecretString: 'postgres://u:p@h/d' });
    expect(await readSecretValue('db', client)).toBe('postgres://u:p@h/d');
  });

  test('an unreadable or empty secret is reported with its name and the cause', async () => {
    const gone = new ResourceNotFoundException({ message: 'no', $metadata: {} });
    mock.on(GetSecretValueCommand, { SecretId: 'gone' }).rejects(gone);
    await expect(readSecretValue('gone', client)).rejects.toThrow(SecretUnavailable);
    await expect(readSecretValue('gone', client)).rejects.toThrow('gone cannot be read: ResourceNotFoundException');
    mock.on(GetSecretValueCommand, { SecretId: 'empty' }).resolves({});
    await expect(readSecretValue('empty', client)).rejects.toThrow('empty holds no text');
  });

  test('a denied read of a secret says that a customer-managed key also needs a grant', async () => {
    const message = 'Access to KMS is not allowed';
    const refused = new SecretsManagerServiceException({
      name: 'AccessDeniedException',
      $fault: 'client',
      message,
      $metadata: {},
    });
    mock.on(GetSecretValueCommand).rejects(refused);
    await expect(readSecretValue('sealed', client)).rejects.toMatchObject({
      message: expect.stringContaining('AccessDeniedException'),
      remedy: expect.stringMatching(/kms:Decrypt.*aws\.secretKeys/),
    });
  });
});
