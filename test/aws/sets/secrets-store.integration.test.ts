import { randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { PutSecretValueCommand } from '@aws-sdk/client-secrets-manager';
import { describe, expect, test } from '@jest/globals';
import { CANDIDATE, promoteSecretVersion, storeCandidateSecretVersion } from '#aws/sets/secrets-store.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import { PLACEHOLDER } from '#core/sets/identities-secret.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createFakeSecretsManager } from '../../fakes/aws/secrets-manager.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';

const secretId = getIdentitiesSecretName('acme', 'validator-1');
const run = { network: 'acme', node: 'validator-1', slot: '2026-11-21T10:00:00Z', fence: 1 };
const body = Buffer.from(JSON.stringify({ id: 'PAR::alice', keys: ['sentinel-key'] }));
const artifact = { key: 'sets/validator-1/runs/x/1/identities.json', sha256: sha256(Buffer.from('stored')) };

/** The secret as the stack has made it. */
function fakeWith() {
  const fake = createFakeSecretsManager();
  fake.add(secretId, PLACEHOLDER);
  return fake;
}

describe('storeCandidateSecretVersion', () => {
  test('a node’s identity keys are saved in Secrets Manager without replacing the current version yet', async () => {
    const fake = createFakeSecretsManager();
    fake.add(secretId, PLACEHOLDER);
    const stored = await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact);
    expect(stored.versionId).not.toBe(stored.replaces);
    expect(fake.stagesOf(secretId, stored.replaces)).toEqual(['AWSCURRENT']);
    expect(fake.valueOf(secretId, stored.replaces)).toMatchObject({ placeholder: true });
    expect(fake.stagesOf(secretId, stored.versionId)).toEqual([CANDIDATE]);
    const { gzip } = fake.valueOf(secretId, stored.versionId) as { gzip: string };
    expect(gunzipSync(Buffer.from(gzip, 'base64'))).toEqual(body);
  });

  test('node keys stored in an empty Secrets Manager secret do not become AWSCURRENT: a placeholder does', async () => {
    const fake = createFakeSecretsManager();
    fake.addEmpty(secretId);
    const stored = await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact);
    expect(fake.stagesOf(secretId, stored.replaces)).toEqual(['AWSCURRENT']);
    expect(fake.stagesOf(secretId, stored.versionId)).toEqual([CANDIDATE]);
  });

  test('saving one download of a node’s identities twice adds only one Secrets Manager version', async () => {
    const fake = fakeWith();
    const first = await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact);
    expect(await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact)).toEqual(first);
    expect(fake.countOf(secretId)).toBe(2);
    const second = { ...artifact, key: `${artifact.key}.2` };
    const again = await storeCandidateSecretVersion(fake.client, secretId, run, Buffer.from('other'), second);
    expect(again.versionId).not.toBe(first.versionId);
    expect(fake.stagesOf(secretId, again.versionId)).toEqual([CANDIDATE]);
    expect(fake.stagesOf(secretId, first.versionId)).toEqual([]);
  });

  test('each backup attempt stores its own Secrets Manager version, even with unchanged content', async () => {
    const fake = fakeWith();
    const ids = new Set<string>();
    for (const [fence, bytes] of [body, Buffer.from('B'), body].entries()) {
      const stored = await storeCandidateSecretVersion(
        fake.client,
        secretId,
        { ...run, fence: fence + 1 },
        bytes,
        artifact,
      );
      await promoteSecretVersion(fake.client, stored);
      expect(fake.stagesOf(secretId, stored.versionId)).toContain('AWSCURRENT');
      ids.add(stored.versionId);
    }
    expect(ids.size).toBe(3);
    for (const id of ids) expect(id).toMatch(/^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
  });

  test('node identities too large for Secrets Manager are stored there as a pointer to the vault', async () => {
    const fake = fakeWith();
    const incompressible = randomBytes(60_000);
    const stored = await storeCandidateSecretVersion(fake.client, secretId, run, incompressible, artifact);
    expect(stored.form).toBe('pointer');
    expect(fake.valueOf(secretId, stored.versionId)).toEqual({
      format: 'ledgerhold/identities-secret/1',
      vault: artifact,
    });
  });

  test('a validator’s identities of realistic size fit completely into Secrets Manager', async () => {
    const fake = fakeWith();
    const large = Buffer.from(randomBytes(20_000).toString('base64').repeat(4));
    expect((await storeCandidateSecretVersion(fake.client, secretId, run, large, artifact)).form).toBe('gzip');
  });

  test.each([
    ['AccessDeniedException', 'SecretUnusable', 'usage'],
    ['ValidationException', 'SecretUnusable', 'usage'],
    ['LimitExceededException', 'SecretUnusable', 'usage'],
    ['InvalidRequestException', 'SecretBeingDeleted', 'usage'],
    ['EncryptionFailure', 'SecretKeyUnusable', 'usage'],
    ['DecryptionFailure', 'SecretKeyUnusable', 'usage'],
    ['InternalServiceError', 'SecretsUnavailable', 'external'],
    ['ThrottlingException', 'SecretsUnavailable', 'external'],
    ['TimeoutError', 'SecretsUnavailable', 'external'],
  ])('%s from Secrets Manager becomes a named error that does not print the secret', async (awsName, name, kind) => {
    const fake = fakeWith();
    fake.mock.on(PutSecretValueCommand).callsFake(({ SecretString }) => {
      throw Object.assign(new Error(`Value '${SecretString}' and ${body.toString()}`), { name: awsName });
    });
    const error = await captureRejection(storeCandidateSecretVersion(fake.client, secretId, run, body, artifact));
    expect(error).toMatchObject({ name, kind });
    expect(dumpError(error)).not.toContain('sentinel-key');
    expect(fake.countOf(secretId)).toBe(1);
  });

  test('a missing secret and one scheduled for deletion get different errors, and are not changed', async () => {
    const missing = storeCandidateSecretVersion(createFakeSecretsManager().client, secretId, run, body, artifact);
    await expect(missing).rejects.toMatchObject({
      name: 'SecretUnusable',
      remedy: expect.stringContaining('deploy the stack'),
    });
    const fake = fakeWith();
    fake.scheduleDeletion(secretId);
    await expect(storeCandidateSecretVersion(fake.client, secretId, run, body, artifact)).rejects.toMatchObject({
      name: 'SecretBeingDeleted',
      remedy: expect.stringContaining(`restore-secret --secret-id ${secretId}`),
    });
    expect(fake.countOf(secretId)).toBe(1);
  });

  test('version labels do not pile up on a Secrets Manager secret: three remain after 100 backups', async () => {
    const fake = fakeWith();
    for (let fence = 1; fence <= 100; fence++) {
      const stored = await storeCandidateSecretVersion(fake.client, secretId, { ...run, fence }, body, artifact);
      if (fence % 3 !== 0) await promoteSecretVersion(fake.client, stored);
    }
    expect(fake.labelsOf(secretId)).toEqual(['AWSCURRENT', 'AWSPREVIOUS', CANDIDATE]);
  });
});

describe('promoting a secret’s candidate version', () => {
  test('making a new secret version AWSCURRENT keeps the previous one, and can be repeated', async () => {
    const fake = fakeWith();
    const stored = await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact);
    await promoteSecretVersion(fake.client, stored);
    expect(fake.stagesOf(secretId, stored.versionId)).toContain('AWSCURRENT');
    expect(fake.stagesOf(secretId, stored.replaces)).toEqual(['AWSPREVIOUS']);
    await promoteSecretVersion(fake.client, stored);
    expect(fake.stagesOf(secretId, stored.versionId)).toContain('AWSCURRENT');
    expect(fake.stagesOf(secretId, stored.replaces)).toEqual(['AWSPREVIOUS']);
  });

  test('a Secrets Manager version is not marked as current if another backup has since marked its own', async () => {
    const fake = fakeWith();
    const one = await storeCandidateSecretVersion(fake.client, secretId, run, body, artifact);
    const two = await storeCandidateSecretVersion(fake.client, secretId, { ...run, fence: 2 }, body, artifact);
    await promoteSecretVersion(fake.client, two);
    await expect(promoteSecretVersion(fake.client, one)).rejects.toMatchObject({
      name: 'PromotionOvertaken',
      kind: 'refused',
    });
    expect(fake.stagesOf(secretId, two.versionId)).toContain('AWSCURRENT');
  });
});
