import { execFile } from 'node:child_process';
import { chmod, mkdir, mkdtemp, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { loadConfig } from '#features/shared/config.ts';
import { openVaultSigner, readConfigPublicKeys } from '#features/shared/signing-keys.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { getEndorsementKey, getPublicKeyObjectKey } from '#vault/layout/layout.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { runCli } from '../../support/cli/cli.ts';
import { chooseStoredSet } from '../../support/sets/choose-set.ts';
import { generateKeys, type Keys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const FIRST = '2026-11-01T00:00:00Z';
const SECOND = '2026-11-02T00:00:00Z';

let cwd = '';
let old: Keys;
const cli = (...args: string[]) => runCli([...args, '--json'], { cwd, env: { URL: 'postgres://u@h/d' } });
const vault = () => createFolderVault(join(cwd, 'vault'));
const load = () => loadConfig('ledgerhold.yaml', { cwd, env: {} });
const configure = (signing: string) => writeFile(join(cwd, 'ledgerhold.yaml'), `${CONFIG}signing: ${signing}\n`);
const seal = (keys: Keys, slot: string) => runToyBackup({ vault: vault(), keys, now: () => new Date(slot) }, slot);
const prove = (...publicKeys: string[]) =>
  verifyVault({ vault: vault(), publicKeys, lookupProtocol: () => toyProtocol, depth: 'bytes' });
const signing = async (): Promise<{ level: string; text: string; remedy?: string }[]> =>
  ((await cli('doctor')).json()['findings'] as { check: string; level: string; text: string }[]).filter(
    ({ check }) => check === 'signing',
  );

const CONFIG = `network: toy-net
vault: { folder: ./vault }
encryption: none
nodes:
  - name: toy-1
    protocol: canton
    components: { participant: { role: participant, postgres: { url: { env: URL } } } }
`;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-keys-'));
  old = generateKeys();
  await writeFile(join(cwd, 'signing-key.pem'), old.privateKey, { mode: 0o600 });
  await configure('{ keyFile: ./signing-key.pem }');
  await seal(old, FIRST);
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

/** The private key of what a key file holds, as the toy's steps want it. */
async function keysIn(file: string): Promise<Keys> {
  const signer = await createKeyFileSigner(join(cwd, file));
  return { signer, publicKey: await signer.publicKeyPem(), privateKey: await readFile(join(cwd, file), 'utf8') };
}

describe('keys rotate', () => {
  test('until the next backup, the new public key does not call the old key its successor', async () => {
    const { json } = await cli('keys', 'rotate');
    const { findings } = await prove(await readFile(String(json()['publicKey']), 'utf8'));

    const text = `${await old.signer.fingerprint()} has signed a node’s newest backup, and a key that you gave endorses it`;
    expect(findings).toMatchObject([{ code: 'SIGNER_SUCCEEDED', text }]);
  });

  test('after `keys rotate`, backups verify with either the old or the new public key', async () => {
    const { exit, json } = await cli('keys', 'rotate');
    expect({ exit, ...json() }).toMatchObject({ exit: 0, code: 'ENDORSED', signing: 'keyFile: "signing-key-2.pem"' });
    expect((await stat(join(cwd, 'signing-key-2.pem'))).mode & 0o777).toBe(0o600);
    const next = await keysIn('signing-key-2.pem');
    expect(await readFile(String(json()['publicKey']), 'utf8')).toBe(next.publicKey);
    await seal(next, SECOND);

    const byEarlier = await prove(old.publicKey);
    expect([byEarlier.status, byEarlier.findings.map(({ code }) => code)]).toEqual(['proven', ['SIGNER_SUCCEEDED']]);
    expect(byEarlier.findings[0]?.text).toContain(await next.signer.fingerprint());
    expect(await prove(next.publicKey)).toMatchObject({ status: 'proven', findings: [] });
    expect((await prove(generateKeys().publicKey)).status).toBe('violated');
  });

  test('running `keys rotate` twice gives the same new key, and leaves the current key unchanged', async () => {
    const before = await readFile(join(cwd, 'signing-key.pem'));
    const first = (await cli('keys', 'rotate')).json();
    expect((await cli('keys', 'rotate')).json()).toEqual(first);
    expect(await readFile(join(cwd, 'signing-key.pem'))).toEqual(before);
    const same = await cli('keys', 'rotate', '--key-file', 'signing-key.pem');
    expect([same.exit, await readFile(join(cwd, 'signing-key.pem'))]).toEqual([2, before]);
  });

  test('openssl accepts the old key’s signature on the new key after `keys rotate`', async () => {
    const { from, to } = (await cli('keys', 'rotate')).json() as { from: string; to: string };
    const at = (key: string) => join(cwd, 'vault', key);
    const args = [
      'dgst',
      '-sha256',
      '-verify',
      at(getPublicKeyObjectKey(from)),
      '-signature',
      at(getEndorsementKey(to, from)),
    ];
    const { stdout } = await promisify(execFile)('openssl', [...args, at(getPublicKeyObjectKey(to))]);
    expect(stdout).toContain('Verified OK');
  });

  test('`keys rotate` fails if the new key file’s folder is missing, and works once it is created', async () => {
    const { exit, json } = await cli('keys', 'rotate', '--key-file', 'keys/next.pem');
    expect([exit, json()['error']]).toMatchObject([2, { remedy: expect.stringMatching(/^Create its folder/) }]);
    await mkdir(join(cwd, 'keys'));
    expect((await cli('keys', 'rotate', '--key-file', 'keys/next.pem')).exit).toBe(0);
  });

  test('keys rotate fails with a remedy if the current key is missing', async () => {
    await rm(join(cwd, 'signing-key.pem'));
    const { exit, json } = await cli('keys', 'rotate');
    expect([exit, json()['error']]).toMatchObject([2, { remedy: expect.stringContaining('signing.earlier') }]);
  });
});

test('a signing key planted in the vault is not trusted, and backups signed with it fail verification', async () => {
  const thief = generateKeys();
  await seal(thief, SECOND);
  const own = await old.signer.fingerprint();
  const theirs = await thief.signer.fingerprint();
  // Signed by the thief under our name, and by the thief under its own.
  const forged = await thief.signer.sign(Buffer.from(thief.publicKey));
  await vault().putOnce(getEndorsementKey(theirs, own), forged);
  await vault().putOnce(getEndorsementKey(own, theirs), await thief.signer.sign(Buffer.from(old.publicKey)));
  const report = await prove(old.publicKey);
  expect(report.sets.map(({ status }) => status)).toEqual(['proven', 'violated']);
  expect(report.findings.map(({ code }) => code)).toContain('ENDORSEMENT_WRONG');
});

describe('a signing key that was lost', () => {
  let next: Keys;
  beforeEach(async () => {
    next = generateKeys();
    await rename(join(cwd, 'signing-key.pem'), join(cwd, 'lost.pem'));
    await writeFile(join(cwd, 'signing-key.pem'), next.privateKey, { mode: 0o600 });
    await writeFile(join(cwd, 'old-public.pem'), old.publicKey);
  });

  test('`doctor` and `status` report backups signed by a lost key that the config does not list', async () => {
    const lost = await old.signer.fingerprint();
    expect(await signing()).toMatchObject([
      { level: 'fail', text: expect.stringContaining(lost), remedy: expect.stringContaining('signing.earlier') },
    ]);
    await seal(next, SECOND);
    expect(await signing()).toMatchObject([{ level: 'fail', text: expect.stringContaining(lost) }]);
    const { exit, json } = await cli('status');
    expect([exit, json()['warnings']]).toEqual([0, [expect.stringContaining(lost)]]);
  });

  test('backups signed by a lost key can be restored, given its public key', async () => {
    const common = { vault: vault(), lookupProtocol: () => toyProtocol, now: new Date(SECOND) };
    const choose = (...publicKeys: string[]) => chooseStoredSet('toy-1', { ...common, publicKeys });
    await expect(choose(next.publicKey)).rejects.toMatchObject({
      name: 'SignerUnknown',
      remedy: expect.stringContaining('--public-key EARLIER NEWER'),
    });
    expect((await choose(next.publicKey, old.publicKey)).id).toBe('toy-1/1');
  });

  test('backups signed with a previous key verify if it is given as a file, as text or by fingerprint', async () => {
    const text = JSON.stringify(old.publicKey);
    for (const earlier of ['./old-public.pem', text, await old.signer.fingerprint()]) {
      await configure(`{ keyFile: ./signing-key.pem, earlier: [${earlier}] }`);
      expect(await signing()).toMatchObject([{ level: 'warn', text: expect.stringContaining('no earlier key') }]);
    }
    await rm(join(cwd, 'signing-key.pem'));
    expect(await readConfigPublicKeys(await load())).toEqual([await old.signer.fingerprint()]);
    await writeFile(join(cwd, 'signing-key.pem'), next.privateKey, { mode: 0o600 });
    await openVaultSigner(await load(), vault());
    await seal(next, SECOND);
    expect((await signing())[0]).toMatchObject({ level: 'ok' });
    // The new public key is all that anybody needs from now on; the lost one endorses nobody.
    expect((await prove(next.publicKey)).status).toBe('proven');
    const byLost = await prove(old.publicKey);
    expect(byLost.status).toBe('violated');
    expect(byLost.findings).toMatchObject([
      { code: 'SIGNER_UNTRUSTED', level: 'note', text: expect.stringContaining('--public-key EARLIER NEWER') },
    ]);
    expect((await prove(old.publicKey, await next.signer.fingerprint())).status).toBe('proven');
  });
});

test('status reports a vault that belongs to another network', async () => {
  expect((await cli('status')).json()['warnings']).toEqual([]);
  const file = join(cwd, 'ledgerhold.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace('toy-net', 'other'));
  expect((await cli('status')).json()['warnings']).toEqual([
    expect.stringContaining('belongs to network toy-net, not other'),
  ]);
});

describe('doctor', () => {
  test('doctor fails if --public-key does not match the signing key', async () => {
    const readMessages = async (...args: string[]) =>
      ((await cli('doctor', ...args)).json()['findings'] as { check: string; level: string }[])
        .filter(({ check }) => check === 'signing')
        .map(({ level }) => level);
    expect(await readMessages()).toEqual(['ok', 'ok']);
    expect(await readMessages('--public-key', await old.signer.fingerprint())).toEqual(['ok', 'ok']);
    expect(await readMessages('--public-key', await generateKeys().signer.fingerprint())).toEqual(['ok', 'fail']);
  });

  test('doctor warns if a signing key would be committed to git', async () => {
    const readMessages = async () => (await signing()).map(({ text }) => text).join();
    expect(await readMessages()).not.toContain('git');
    await promisify(execFile)('git', ['init', '--quiet', cwd]);
    expect(await readMessages()).toContain('is in a git repository that does not ignore it');
    await writeFile(join(cwd, '.gitignore'), '*.pem\n');
    expect(await readMessages()).not.toContain('git');
  });

  test('doctor warns of an age decryption key stored next to the backups', async () => {
    const recipient = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      (await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).replace('none', `{ recipients: [${recipient}] }`),
    );
    const texts = async () => JSON.stringify((await cli('doctor')).json()['findings']);
    const warning = 'a decryption key, is stored next to the backups';
    expect(await texts()).not.toContain(warning);
    await writeFile(join(cwd, 'my-key.txt'), '# created: today\nAGE-SECRET-KEY-1QQQQ\n');
    await chmod(join(cwd, 'my-key.txt'), 0o600);
    expect(await texts()).toContain(`my-key.txt, ${warning}`);
  });
});
