import { execFileSync } from 'node:child_process';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { ToyHistory } from '#test/support/members/toy-deliveries.ts';
import { readMemberVersions } from '#vault/members/members.ts';

let fixture: ChainCli;
const cli: ChainCli['cli'] = (...args) => fixture.cli(...args);
const vault = () => createFolderVault(join(fixture.cwd, 'vault'));
const versions = async () => (await readMemberVersions(vault(), 'bank-a')).length;
const filesOf = (node: string) =>
  readdir(join(fixture.cwd, 'bank-a/ledgerhold/acme/bank-a/chain', node)).then((names) =>
    names.filter((name) => name.includes('-block-')),
  );

beforeEach(async () => {
  fixture = await startChainCli(24);
  await mkdir(join(fixture.cwd, 'bank-a'));
  await cli('backup');
  await cli('members', 'add', 'bank-a', '--folder', 'bank-a', '--deliver');
});
afterEach(async () => fixture[Symbol.asyncDispose]());

/** A second chain, which the vault has a history of and the configuration does not name. */
const sealAnother = async () => {
  const history = new ToyHistory(vault(), await createKeyFileSigner(join(fixture.cwd, 'signing-key.pem')), 'another');
  await history.seal(Buffer.from('a file'));
};

describe('the operator changes a member’s settings', () => {
  test('a paused consortium member receives the files it missed once it is unpaused', async () => {
    await cli('deliver');
    expect((await cli('members', 'set', 'bank-a', '--no-target')).json()).toMatchObject({
      ok: true,
      code: 'CHECKED',
      environmentBackupTarget: false,
      fault: null,
    });
    await sealAnother();
    expect((await cli('deliver')).json()).toMatchObject({ code: 'NOBODY_TO_DELIVER_TO' });
    const on = await cli('members', 'set', 'bank-a', '--target');
    expect(on.json()).toMatchObject({ code: 'ACTIVE', environmentBackupTarget: true });
    expect((await cli('deliver')).json()).toMatchObject({ members: [{ outcome: 'whole', totals: { files: 4 } }] });
    expect(await filesOf('another')).toHaveLength(1);
  });

  test('a consortium member can subscribe to only some chains, and then to all again', async () => {
    await sealAnother();
    const narrowed = await cli('members', 'set', 'bank-a', '--chains', 'another');
    expect(narrowed.json()).toMatchObject({ code: 'ACTIVE', environmentBackupTarget: true, chains: ['another'] });
    const text = (await runCli(['members', 'list', '--verbose'], { cwd: fixture.cwd })).stdout;
    expect(text).toMatch(/chains +another\n/);
    await cli('deliver');
    expect(await filesOf('another')).toHaveLength(1);
    await expect(filesOf('consortium')).rejects.toThrow('ENOENT');
    const both = await cli('members', 'set', 'bank-a', '--chains', 'another,consortium', '--no-target');
    expect(both.json()).toMatchObject({ code: 'CHECKED', chains: ['another', 'consortium'] });
    const all = await cli('members', 'set', 'bank-a', '--all-chains', '--target');
    expect(all.json()).toMatchObject({ code: 'ACTIVE', chains: null });
    await cli('deliver');
    expect(await filesOf('consortium')).toHaveLength(3);
  });

  test('setting a consortium member’s option to the value it already has records no change', async () => {
    const before = await versions();
    expect((await cli('members', 'set', 'bank-a', '--target', '--all-chains')).json()).toMatchObject({
      code: 'ACTIVE',
    });
    expect(await versions()).toBe(before);
  });

  test.each([
    [['bank-a'], 'UsageError', 2],
    [['bank-a', '--chains', 'third'], 'UsageError', 2],
    [['bank-a', '--chains', 'consortium,third', '--no-target'], 'UsageError', 2],
    [['bank-a', '--chains', ''], 'UsageError', 2],
    [['bank-a', '--chains', '../sets'], 'UsageError', 2],
    [['bank-a', '--chains', 'consortium', '--all-chains'], 'UsageError', 2],
    [['bank-x', '--no-target'], 'UsageError', 2],
  ] as const)(
    'the invalid consortium member setting %j fails with the error %s, and nothing is written',
    async (args, name, exit) => {
      const before = await versions();
      const refused = await cli('members', 'set', ...args);
      expect(refused.json()).toMatchObject({ ok: false, error: { name } });
      expect(refused.exit).toBe(exit);
      expect(await versions()).toBe(before);
    },
  );

  test('`members set` cannot reactivate a suspended or removed consortium member', async () => {
    await cli('members', 'suspend', 'bank-a');
    expect((await cli('members', 'set', 'bank-a', '--target')).json()).toMatchObject({ code: 'SUSPENDED' });
    await cli('members', 'remove', 'bank-a');
    const refused = await cli('members', 'set', 'bank-a', '--target');
    expect(refused.json()).toMatchObject({ error: { name: 'MemberActRefused' } });
    expect(refused.exit).toBe(5);
  });
});

describe('bad input', () => {
  test.each([
    ['a folder that cannot be made', '/proc/x', 'FileNotWritten', 4],
    ['an empty path', '', 'UsageError', 2],
    ['a path where a folder has a receipt’s name', 'taken', 'FileExists', 2],
    ['a path where a pipe has a receipt’s name', 'piped', 'FileExists', 2],
  ])('`members receipts` fails with a specific error and exit code if --out is %s', async (_, out, name, exit) => {
    await mkdir(join(fixture.cwd, 'taken/00000001.json'), { recursive: true });
    await mkdir(join(fixture.cwd, 'piped'));
    execFileSync('mkfifo', [join(fixture.cwd, 'piped/00000001.json')]);
    await cli('deliver');
    const refused = await cli('members', 'receipts', 'bank-a', '--out', out);
    expect([refused.json()['error'], refused.exit]).toMatchObject([{ name }, exit]);
  });

  test.each(['', 'a'.repeat(301), 'two\nlines', 'red \u001b[31m'])(
    'suspending a member with the reason %j is refused',
    async (reason) => {
      const before = await versions();
      expect((await cli('members', 'suspend', 'bank-a', '--reason', reason)).exit).toBe(2);
      expect(await versions()).toBe(before);
    },
  );
});

test('a consortium member can be registered again by name alone, with the same bucket or folder', async () => {
  await cli('deliver');
  expect((await cli('members', 'add', 'bank-a', '--again', '--deliver')).json()).toMatchObject({ code: 'ACTIVE' });
  expect((await cli('deliver')).json()).toMatchObject({ members: [{ outcome: 'whole', objects: expect.any(Number) }] });
});

test('one consortium member’s damaged upload record does not hide the other members’ results', async () => {
  await mkdir(join(fixture.cwd, 'bank-b'));
  await cli('members', 'add', 'bank-b', '--folder', 'bank-b', '--deliver');
  await mkdir(join(fixture.cwd, 'vault/deliveries/bank-a'), { recursive: true });
  await writeFile(join(fixture.cwd, 'vault/deliveries/bank-a/99999999.json'), '');
  const result = await cli('deliver');
  expect([result.exit, result.json()]).toMatchObject([
    1,
    { code: 'DAMAGED', members: [{ member: 'bank-b', outcome: 'whole' }], damages: [{ name: 'NotADocument' }] },
  ]);
});
