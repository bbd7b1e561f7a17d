import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { listFilesRecursively } from '../support/cli/vault-state.ts';
import { describeWithPostgres } from '../support/postgres.ts';

/** Every kind of file in a vault of which sets 1 and 2 have expired; `RUN` is that of set 3, which is kept. */
const KINDS: readonly (readonly [kind: string, file: string])[] = [
  ['the format version file', '^format\\.json$'],
  ['a public key', '^keys/[0-9a-f]+\\.pem$'],
  ['a lock file', '^leases/.*/RUN/00000001\\.json$'],
  ['a dump’s start record', '/RUN/1/receipts/participant\\.start\\.json$'],
  ['a dump’s end record', '/RUN/1/receipts/validator-app\\.end\\.json$'],
  ['the identities', '/RUN/1/identities\\.json\\.zst\\.age$'],
  ['a dump', '/RUN/1/participant\\.dump\\.zst\\.age$'],
  ['a manifest', '/manifests/00000002\\.json$'],
  ['a manifest’s signature', '/manifests/00000002-[0-9a-f]+\\.sig$'],
  ['a deletion record', '/tombstones/00000001\\.json$'],
  ['a deletion record’s signature', '/tombstones/00000001-[0-9a-f]+\\.sig$'],
  ['an expired backup’s metadata', '/first/1/receipts/identities\\.end\\.json$'],
];

describeWithPostgres('an outsider with only a vault and a public key', () => {
  let fixture: CliFixture;
  let sets: readonly { readonly slot: string; readonly manifest: string; readonly state: string }[];
  const key = ['--public-key', 'public-key.pem'];
  const verify = (...args: string[]) => fixture.run(['verify', '--all', '--vault', './vault', ...args]);
  const path = (...names: string[]) => join(fixture.folder, ...names);

  beforeAll(async () => {
    fixture = await startCliFixture();
    for (const slot of ['first', 'second'])
      expect(await fixture.run(['backup', '--slot', slot])).toMatchObject({ status: 0 });
    const keepOne = await fixture.config(
      'retain.yaml',
      fixture.yaml.replace('nodes:', 'retention: { keepLast: 1 }\nnodes:'),
    );
    expect(await fixture.run(['serve', '--once', '--config', keepOne])).toMatchObject({ status: 0 });
    // A stranger has neither.
    for (const ours of ['ledgerhold.yaml', 'retain.yaml', 'signing-key.pem']) await rm(path(ours));
    sets = (await fixture.run(['sets', '--vault', './vault'])).json['sets'] as typeof sets;
  });
  afterAll(() => fixture.stop());

  test('`verify` checks a vault’s backups with only the public key, and no config file', async () => {
    expect(sets.map(({ state }) => state)).toEqual(['expired', 'expired', 'kept']);
    const { status, json } = await verify(...key);
    expect({ status, json }).toMatchObject({
      status: 0,
      json: { code: 'PROVEN', heads: [{ node: 'validator-1', seq: 3, sha256: sets[2]?.manifest }] },
    });
    const url = new URL(`file://${path('vault')}`).href;
    expect(await fixture.run(['verify', '--vault', url, ...key])).toMatchObject({ status: 0 });
  });

  test('`verify` marks expired backups as expired, and `show` gives the reason', async () => {
    const { json } = await verify(...key);
    const reports = json['sets'] as { set: string; expired: boolean; status: string }[];
    expect(reports.map(({ expired, status }) => `${status} ${expired}`)).toEqual([
      'proven true',
      'proven true',
      'proven false',
    ]);
    const shown = await runCli(['show', 'first', '--vault', './vault'], { cwd: fixture.folder });
    expect(shown.stdout).toMatch(/^expired +no rule keeps it/m);
  });

  test('`verify` answers UNKNOWN without a public key from the user, even if the vault contains one', async () => {
    expect(await verify()).toMatchObject({ status: 3, json: { ok: false, code: 'UNKNOWN' } });
  });

  test('verification does not pass with someone else’s public key', async () => {
    await writeFile(path('other.pem'), await generateSigningKeyFile(path('other-key.pem')));
    const { status, json } = await verify('--public-key', 'other.pem');
    expect([1, 3]).toContain(status);
    expect(json.ok).toBe(false);
  });

  test('verify --quick reports that only the structure was checked', async () => {
    expect(await verify('--quick', ...key)).toMatchObject({ status: 0, json: { code: 'STRUCTURE_ONLY' } });
    const { stdout } = await runCli(['verify', '--quick', '--vault', './vault', ...key], { cwd: fixture.folder });
    expect(stdout).toMatch(/^Checked only the signatures and file sizes of 1 backup/);
    expect(stdout).not.toMatch(/^Verified/m);
  });

  test('`verify --deep` passes only if it is given a decryption key', async () => {
    expect((await verify('--deep', ...key)).status).not.toBe(0);
    expect(await verify('--deep', '--identity', 'identity.txt', ...key)).toMatchObject({
      status: 0,
      json: { code: 'PROVEN_DEEP' },
    });
  });

  test('`verify --expect-head` detects that the newest backups were deleted from the vault', async () => {
    const head = sets[2]?.manifest ?? '';
    expect(await verify('--expect-head', head, ...key)).toMatchObject({ status: 0 });
    // An older manifest is still there.
    expect(await verify('--expect-head', sets[0]?.manifest ?? '', ...key)).toMatchObject({ status: 0 });
    expect(await verify('--expect-head', 'f'.repeat(64), ...key)).toMatchObject({ status: 1 });
    expect(await verify('--expect-head', 'short', ...key)).toMatchObject({ status: 2 });
    await damaged('/manifests/00000003', rm);
    const cutOff = ['verify', '--all', '--vault', './damaged', ...key];
    expect((await runCli([...cutOff, '--expect-head', head], { cwd: fixture.folder })).exit).toBe(1);
    // The audit's record remembers the manifest, as long as an attacker leaves that.
    expect((await runCli(cutOff, { cwd: fixture.folder })).exit).toBe(1);
    await damaged('/manifests/00000003|^losses/', rm);
    // Without it there is doubt, since the slot's lease tells of a set; an attacker would remove that, too.
    expect((await runCli(cutOff, { cwd: fixture.folder })).exit).toBe(3);
    await damaged('/manifests/00000003|^losses/|^leases/', rm);
    expect((await runCli(cutOff, { cwd: fixture.folder })).exit).toBe(0);
  });

  test.each([
    [['verify', '--vault', 'http://example.com', '--public-key', 'public-key.pem'], 2, 'UsageError'],
    [['verify', '--vault', './vault', '--public-key', 'nowhere.pem'], 2, 'UsageError'],
    [['verify', '9', '--vault', './vault', '--public-key', 'public-key.pem'], 2, 'NoSuchSet'],
    [['verify', '--quick', '--deep', '--vault', './vault'], 2, 'UsageError'],
    [['verify', '--al'], 2, 'UsageError'],
    [['show', 'nobody/1', '--vault', './vault'], 2, 'NoSuchSet'],
    [['verify'], 2, 'ConfigMissing'],
    [['back'], 2, 'UsageError'],
    [[], 2, 'UsageError'],
  ])('the invalid command %j exits with %i and the error %s', async (args, status, name) => {
    const result = await fixture.run(args);
    expect(result).toMatchObject({ status, json: { ok: false, error: { name, remedy: expect.stringMatching(/\w/) } } });
  });

  test.each(['./nowhere', './vault/keys'])('verify fails on %s, which is not a vault', async (vault) => {
    const result = await fixture.run(['verify', '--all', '--vault', vault, ...key]);
    expect([1, 3]).toContain(result.status);
  });

  /** A copy of the vault as `./damaged`, after `harm` was done to the files that fit. */
  async function damaged(pattern: string, harm: (file: string) => Promise<void>): Promise<void> {
    await rm(path('damaged'), { recursive: true, force: true });
    await cp(path('vault'), path('damaged'), { recursive: true });
    const expression = new RegExp(pattern.replace('RUN', sets[2]?.slot ?? ''));
    const files = (await listFilesRecursively(path('damaged'))).filter((file) => expression.test(file));
    expect(files).not.toEqual([]);
    for (const file of files) await harm(path('damaged', file));
  }

  const flip = async (file: string) => {
    const bytes = await readFile(file);
    const middle = Math.floor(bytes.length / 2);
    bytes[middle] = (bytes[middle] ?? 0) ^ 1;
    await writeFile(file, bytes);
  };
  const cut = async (file: string) => writeFile(file, (await readFile(file)).subarray(0, -1));

  test.each(KINDS)('verify exits with 1 if %s has a flipped bit, is truncated or is missing', async (kind, pattern) => {
    for (const [what, harm] of [
      ['flip', flip],
      ['cut', cut],
      ['loss', rm],
    ] as const) {
      await damaged(pattern, harm);
      const result = await runCli(['verify', '--all', '--vault', './damaged', ...key, '--json'], {
        cwd: fixture.folder,
      });
      expect(`${kind}, ${what}: ${result.exit} ${String(result.json()['code'])}`).toBe(`${kind}, ${what}: 1 VIOLATED`);
    }
  });
});
