import { spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { computeKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import {
  createKeyFileSigner,
  generateSigningKeyFile,
  isAccessibleToOthers,
  KeyFileExposed,
  KeyFileUnusable,
} from '#local/keys/key-file-signer.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';

let folder: string;
let path: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'signer-'));
  path = join(folder, 'key.pem');
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('generateSigningKeyFile', () => {
  test('a generated signing key is readable only by its owner, and its public key is returned', async () => {
    const publicKey = await generateSigningKeyFile(path);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(await (await createKeyFileSigner(path)).fingerprint()).toBe(computeKeyFingerprint(publicKey));
  });

  test('generating a signing key never overwrites a file', async () => {
    await generateSigningKeyFile(path);
    const before = readFileSync(path);
    await expect(generateSigningKeyFile(path)).rejects.toThrow(KeyFileUnusable);
    expect(readFileSync(path)).toEqual(before);
  });
});

describe('createKeyFileSigner', () => {
  test.each(['pkcs8', 'sec1'] as const)('manifests can be signed with a key file in %s format', async (type) => {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    writeFileSync(path, privateKey.export({ type, format: 'pem' }), { mode: 0o600 });
    const signer = await createKeyFileSigner(path);
    const bytes = Buffer.from('a manifest');
    expect(verifySignature(await signer.publicKeyPem(), bytes, await signer.sign(bytes))).toBe(true);
    expect(await signer.fingerprint()).toBe(computeKeyFingerprint(await signer.publicKeyPem()));
  });

  test('a signing key file that Windows saved as UTF-16 can be read', async () => {
    const publicKey = await generateSigningKeyFile(path);
    writeFileSync(path, Buffer.from(`\ufeff${readFileSync(path, 'utf8')}`, 'utf16le'));
    expect(await (await createKeyFileSigner(path)).publicKeyPem()).toBe(publicKey);
  });

  test.each([0o640, 0o604, 0o620])('a signing key file with permissions %o is refused', async (mode) => {
    await generateSigningKeyFile(path);
    chmodSync(path, mode);
    await expect(createKeyFileSigner(path)).rejects.toThrow(KeyFileExposed);
  });

  test.each([
    ['a Secret in a pod with an fsGroup', { mode: 0o440, uid: 0, gid: 2000 }, 1000, false],
    ['a Secret in a pod that runs as root', { mode: 0o640, uid: 0, gid: 2000 }, 0, false],
    ['a Secret for any user in root’s group', { mode: 0o440, uid: 0, gid: 0 }, 1000, false],
    ['a Secret with the default mode', { mode: 0o644, uid: 0, gid: 2000 }, 1000, true],
    ['a key that the group can replace', { mode: 0o660, uid: 0, gid: 2000 }, 1000, true],
    ['a user’s own key that a group can read', { mode: 0o640, uid: 1000, gid: 2000 }, 1000, true],
  ])(
    'the permission check of a signing key file flags only those that others can access: %s',
    (_, stats, user, exposed) => {
      expect(isAccessibleToOthers(stats, user)).toBe(exposed);
    },
  );

  test('a wrong signing key path gives an error that says what is there instead', async () => {
    await expect(createKeyFileSigner(path)).rejects.toThrow('it does not exist');
    await expect(createKeyFileSigner(folder)).rejects.toThrow('it is a folder');
  });

  test('an invalid signing key file is refused without printing its content', async () => {
    const rsa = generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey.export({ type: 'pkcs8', format: 'pem' });
    const cut = readFileSync((await generateSigningKeyFile(path), path), 'utf8').replace(
      /.{20}\n-----END/,
      '\n-----END',
    );
    for (const content of ['', 'MIGHAgEAMBMGByqGSM49AgEG-secret', rsa.toString(), cut, 'x'.repeat(20_000)]) {
      writeFileSync(path, content);
      const error = await captureRejection(createKeyFileSigner(path));
      expect(error).toBeInstanceOf(KeyFileUnusable);
      if (content.length > 0) expect(dumpError(error)).not.toContain(content.slice(60, 90) || content);
    }
    await expect(createKeyFileSigner(join(folder, 'absent.pem'))).rejects.toThrow('it does not exist');
  });
});

const hasOpenssl = spawnSync('openssl', ['version']).status === 0;
const withOpenssl = hasOpenssl ? describe : describe.skip;

withOpenssl(`openssl alone${hasOpenssl ? '' : ' (skipped: no openssl)'}`, () => {
  test('a manifest signed with a local key file verifies with OpenSSL', async () => {
    const publicKey = await generateSigningKeyFile(path);
    const file = (name: string, content: string | Uint8Array) => {
      writeFileSync(join(folder, name), content);
      return join(folder, name);
    };
    const manifest = file('manifest', 'bytes');
    const key = file('public.pem', publicKey);
    const signature = file('sig', await (await createKeyFileSigner(path)).sign(Buffer.from('bytes')));
    const { stdout } = spawnSync('openssl', ['dgst', '-sha256', '-verify', key, '-signature', signature, manifest]);
    expect(stdout.toString()).toBe('Verified OK\n');
  });
});
