import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { withOutageWaits } from '#io/async/outages.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { openStore } from '#stores/s3/open.ts';
import { type FaultyS3, startFaultyS3 } from '../fakes/aws/faulty-s3.ts';

const body = randomBytes(10 * 2 ** 20);
const KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
const SESSION = { ...KEYS, AWS_SESSION_TOKEN: randomBytes(16).toString('hex') };

let fake: FaultyS3;
let folder: string;

beforeEach(async () => {
  fake = await startFaultyS3();
  fake.memory.objects.set('dump', { body, metadata: {}, modified: new Date() });
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
});

afterEach(async () => {
  jest.restoreAllMocks();
  await fake.stop();
  await rm(folder, { recursive: true });
});

function openVault(env: Record<string, string>): Vault {
  const files = { AWS_SHARED_CREDENTIALS_FILE: join(folder, 'credentials'), AWS_CONFIG_FILE: join(folder, 'config') };
  jest.replaceProperty(process, 'env', { AWS_EC2_METADATA_DISABLED: 'true', ...files, ...env });

  const settings = { bucket: 'backups', region: 'us-east-1', endpoint: fake.endpoint };
  return openStore(settings, { path: String, readSecret: async () => '' }).vault;
}

const writeProfile = (lines: string): Promise<void> => writeFile(join(folder, 'credentials'), `[restore]\n${lines}\n`);
const PROFILE_KEYS = 'aws_access_key_id = id\naws_secret_access_key = key';
const countDownloads = (): number => fake.log.filter(({ operation }) => operation === 'GetObject').length;
const inMinutes = (minutes: number): string => new Date(Date.now() + minutes * 60_000).toISOString();

test('a download outlasts a session in the environment, and the next request says what to use instead', async () => {
  const vault = openVault(SESSION);
  fake.onRequest = () => {
    if (fake.log.length > 1) fake.plan('GetObject', { status: 400, code: 'ExpiredToken' });
  };

  expect(body.equals(await readAllBytes(vault.read('dump')))).toBe(true);
  await expect(vault.get('dump')).rejects.toMatchObject({
    name: 'VaultUnavailable',
    message: expect.stringContaining('in the environment, which cannot be renewed'),
    remedy: expect.stringMatching(/Unset .*AWS_SESSION_TOKEN.* AWS_PROFILE/),
  });
});

test.each([
  [60, 3],
  [9, 1],
])('a session that expires in %i minutes downloads with %i requests', async (minutes, requests) => {
  const expiration = inMinutes(minutes);
  const vault = openVault({ ...SESSION, AWS_CREDENTIAL_EXPIRATION: expiration });

  expect(body.equals(await readAllBytes(vault.read('dump')))).toBe(true);
  expect(countDownloads()).toBe(requests);
  expect(await vault.describeExpiringCredentials?.()).toContain(expiration);
});

test('the warning about a session names what to use instead, and not the token', async () => {
  const warning = await openVault({ ...SESSION, AWS_CREDENTIAL_EXPIRATION: 'soon' }).describeExpiringCredentials?.();

  expect(warning).toMatch(/cannot be renewed.*AWS_PROFILE.*credential_process/);
  expect(warning).not.toContain(SESSION.AWS_SESSION_TOKEN);
});

test.each([
  ['permanent keys', KEYS],
  ['the session of a Lambda function', { ...SESSION, AWS_LAMBDA_FUNCTION_NAME: 'recovery' }],
  ['a profile with permanent keys', { AWS_PROFILE: 'restore' }],
])('with %s, there is no warning, and a download takes ranges', async (_, env) => {
  await writeProfile(PROFILE_KEYS);
  const vault = openVault(env);

  expect(await vault.describeExpiringCredentials?.()).toBeUndefined();
  await readAllBytes(vault.read('dump'));
  expect(countDownloads()).toBe(3);
});

test('a session that is written into a profile gets its own warning', async () => {
  await writeProfile(`${PROFILE_KEYS}\naws_session_token = token`);

  expect(await openVault({ AWS_PROFILE: 'restore' }).describeExpiringCredentials?.()).toMatch(
    /replace them in that file/,
  );
});

test('a transfer waits while the profile that was advised cannot renew its credentials', async () => {
  const output = join(folder, 'output.json');
  const logIn = (Expiration: string) =>
    writeFile(
      output,
      JSON.stringify({ Version: 1, AccessKeyId: 'id', SecretAccessKey: 'key', SessionToken: 't', Expiration }),
    );
  await writeProfile(`credential_process = /bin/cat ${output}`);
  await logIn(inMinutes(60));
  const vault = openVault({ AWS_PROFILE: 'restore' });
  expect(await vault.describeExpiringCredentials?.()).toBeUndefined();

  const warnings: string[] = [];
  const warn = (message: string): void => {
    if (warnings.push(message) === 1) void logIn(inMinutes(60));
  };
  const received = await withOutageWaits({ signal: AbortSignal.any([]), warn }, async () => {
    await vault.stat('dump');
    await rm(output);
    jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 61 * 60_000);
    return readAllBytes(vault.read('dump'));
  });

  expect(body.equals(received)).toBe(true);
  expect(warnings[0]).toMatch(/^waiting for the login for s3:\/\/backups\//);
});
