import { ECDH, generateKeyPairSync } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { MAX_DAMAGED_TAR_FILES } from '#core/parsing/input-limits.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { writeTar } from '../support/chain/tar.ts';
import { runCli } from '../support/cli/cli.ts';
import { getTimeAfterReleases, unpackRelease } from '../support/released.ts';

const now = getTimeAfterReleases;
let cwd: string;
const at = (name: string) => join(cwd, name);
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-input-'));
  unpackRelease('second', cwd);
});
afterEach(() => rmSync(cwd, { recursive: true }));

const verify = (key = 'public-key.pem', depth = '--quick') =>
  runCli(['verify', depth, '--vault', 'vault', '--public-key', key], { cwd, now });

describe('a public key', () => {
  const readKey = () => readFileSync(at('public-key.pem'), 'utf8');

  test('a public key is found even as the second key in its file', async () => {
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
    const other = publicKey.export({ type: 'spki', format: 'pem' }).toString();
    writeFileSync(at('keys.pem'), `# old\n${other}\n# new\n${readKey()}`);
    expect((await verify('keys.pem')).exit).toBe(0);
  });

  test('`verify` accepts an EC public key in compressed form', async () => {
    const point = Buffer.from(readKey().replace(/-----.*/g, ''), 'base64').subarray(-65);
    const compressed = ECDH.convertKey(point, 'prime256v1', undefined, 'hex', 'compressed');
    const der = Buffer.from(`3039301306072a8648ce3d020106082a8648ce3d030107032200${String(compressed)}`, 'hex');
    writeFileSync(at('short.pem'), `-----BEGIN PUBLIC KEY-----\n${der.toString('base64')}\n-----END PUBLIC KEY-----\n`);
    expect((await verify('short.pem')).exit).toBe(0);
  });

  test('a public key may be given as a fingerprint in capitals, with colons', async () => {
    const fingerprint = computeKeyFingerprint(readKey()).toUpperCase();
    expect((await verify(fingerprint)).exit).toBe(0);
    expect((await verify(fingerprint.replace(/(..)(?=.)/g, '$1:'))).exit).toBe(0);
  });
});

test.each([
  ['a config', ['sets', '--config'], '4 MiB'],
  ['a public key', ['verify', '--vault', 'vault', '--public-key'], '1 MiB'],
  ['a genesis', ['verify', '--vault', 'vault', '--public-key', 'public-key.pem', '--genesis'], '64 MiB'],
])('passing %s file of 600 MB fails with an error that states the size limit', async (_, args, limit) => {
  writeFileSync(at('large'), '');
  truncateSync(at('large'), 600e6);
  const result = await runCli([...args, 'large'], { cwd, now });
  expect(result).toMatchObject({ exit: 2, stderr: expect.stringContaining(`larger than the limit of ${limit}`) });
});

test('a config file that is an endless stream of bytes is refused', async () => {
  const result = await runCli(['sets', '--config', '/dev/zero'], { cwd, now });
  expect(result).toMatchObject({ exit: 2, stderr: expect.stringContaining('FileTooLarge') });
});

test.each([
  ['{\n"config": {},\n}', 'is not JSON: line 3, column 1'],
  [`{"config":${'['.repeat(100_000)}`, 'nested more than 100 levels'],
  ['[]', 'it is not a JSON object'],
  ['{"alloc":{}}', 'it has no `config`'],
  ['{"config":{"qbft":{"epochLength":"30"}}}', '`config.qbft.epochLength` should be a whole number'],
  ['{"config":{"transitions":[{"block":1},{"block":-1}]}}', '`config.transitions[1].block` should be a whole number'],
  ['{"config":{},"extraData":"0xz"}', '`extraData` should be an even number of hexadecimal digits'],
])('an invalid genesis file is refused with an error that says what is wrong (case %#)', async (text, message) => {
  writeFileSync(at('genesis.json'), text);
  const result = await runCli(
    ['verify', '--vault', 'vault', '--public-key', 'public-key.pem', '--genesis', 'genesis.json'],
    { cwd, now },
  );
  expect(result).toMatchObject({ exit: 2, stderr: expect.stringContaining(message) });
});

test('restore plan refuses a missing genesis file, unless the plan is for another machine', async () => {
  const rpc = { rpc: 'http://127.0.0.1:9' };
  const node = {
    name: 'consortium',
    protocol: 'ethereum',
    client: 'besu',
    monitor: rpc,
    validators: [{ name: 'a', ...rpc }],
  };
  const config = {
    network: 'my-validator',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './lost.pem', earlier: ['./public-key.pem'] },
    nodes: [{ ...node, restore: { genesis: './none.json' } }],
  };
  writeFileSync(at('ledgerhold.yaml'), JSON.stringify(config));
  const plan = ['restore', 'plan', '--node', 'consortium'];
  expect(await runCli(plan, { cwd, now })).toMatchObject({
    exit: 2,
    stderr: expect.stringContaining('none.json is missing'),
  });
  rmSync(at('ledgerhold.yaml'));
  const elsewhere = [
    '--vault',
    'vault',
    '--public-key',
    'public-key.pem',
    '--client',
    'besu',
    '--genesis',
    '/there/genesis.json',
  ];
  expect((await runCli([...plan, ...elsewhere], { cwd, now })).exit).toBe(0);
});

describe('damage in a vault fails verification', () => {
  const RECORD = 'vault/chain/consortium/records/2026-12-01T06:00:00Z-block-1-64.rlp.zst.json';
  const DRILLS = 'vault/drills/validator-1';

  test.each([
    ['names another node', (text: string) => text.replace('"node":"c', '"node":"b')],
    ['is too large', (text: string) => text.padEnd(5 * 2 ** 20)],
    ['is nested too deeply', () => `${'['.repeat(50_000)}${']'.repeat(50_000)}`],
  ])('verify fails on a metadata record that %s', async (_, damage) => {
    writeFileSync(at(RECORD), damage(readFileSync(at(RECORD), 'utf8')));
    expect(await verify(undefined, '--all')).toMatchObject({ exit: 1, stdout: expect.stringMatching(/^FAILED: /) });
  });

  function copyFirstDrillToSecond(): void {
    for (const name of readdirSync(at(DRILLS)))
      cpSync(at(`${DRILLS}/${name}`), at(`${DRILLS}/${name.replace('00000001', '00000002')}`));
  }

  test('verify fails if an old restore test result was copied to pose as a newer one', async () => {
    copyFirstDrillToSecond();
    expect(await verify()).toMatchObject({ exit: 1, stdout: expect.stringContaining('is a copy of') });
  });

  test('verify fails if an earlier restore test record was removed', async () => {
    copyFirstDrillToSecond();
    rmSync(at(`${DRILLS}/00000001.json`));
    const { exit, stdout } = await verify();
    expect(exit).toBe(1);
    expect(stdout).toContain('the restore test record before');
    // Its signature alone, as after a lost race for the number, makes no copy.
    expect(stdout).not.toContain('is a copy of');
  });
});

test('reading a tar archive stops after 100 damaged files', async () => {
  const entries = Array.from({ length: 1000 }, (_, n) => ({
    name: `${n}.rlp`,
    bytes: Uint8Array.of(0xf9, 2, 0, 0xf9),
  }));
  writeFileSync(at('chain.tar'), writeTar(entries));
  const result = await runCli(['chain', 'verify', '--json', 'chain.tar'], { cwd, now });
  expect(result).toMatchObject({ exit: 1, stdout: expect.stringContaining('the rest was not read') });
  expect(result.json()['files']).toHaveLength(MAX_DAMAGED_TAR_FILES + 1);
});
