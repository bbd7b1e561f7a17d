import { existsSync, writeFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readFile, rm, unlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Vault } from '#core/vault.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import type { MemoryVault } from '#test/fakes/memory-vault.ts';
import type { HistoryFixture } from '#test/support/chain/toy-history.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { copyMemberFiles, createThreeRunHistory, forkHistory } from '#test/support/members/copy.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const NOW = new Date('2026-11-01T12:00:00Z');

let fixture: HistoryFixture;
let forked: Vault;
beforeAll(async () => {
  fixture = await createThreeRunHistory();
  forked = await forkHistory(fixture);
});

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-visit-'));
  await writeFile(join(cwd, 'public-key.pem'), fixture.keys.publicKey);
});
afterEach(() => rm(cwd, { recursive: true }));

const member = (name: string, upTo?: number, from: Vault = fixture.vault) =>
  copyMemberFiles(from, createFolderVault(join(cwd, name)), upTo);
const verify = (...args: string[]) =>
  runCli(['verify', '--public-key', 'public-key.pem', ...args, '--json'], { cwd, now: () => NOW });
const visit = (name: string) => verify('--vault', name, '--remember', 'seen.json');
const memory = () => readFile(join(cwd, 'seen.json'), 'utf8');
type VerifyResult = { readonly findings: readonly { readonly code: string; readonly text: string }[] };
const getFindings = ({ json }: Awaited<ReturnType<typeof verify>>) => (json() as unknown as VerifyResult).findings;
const codes = (result: Awaited<ReturnType<typeof verify>>) => getFindings(result).map(({ code }) => code);

describe('a member that verifies repeatedly', () => {
  test('`verify --remember` accepts and records backups added since its last run', async () => {
    await member('bank-a', 2);
    const first = await visit('bank-a');
    expect(first).toMatchObject({ exit: 0 });
    expect(first.json()).toMatchObject({ code: 'PROVEN', remembered: { file: join(cwd, 'seen.json'), written: true } });
    expect(JSON.parse(await memory())).toMatchObject({
      format: 'ledgerhold/seen/1',
      network: 'acme',
      chains: [{ kind: 'chain', node: 'consortium', seals: [{ seq: 1 }, { seq: 2 }] }],
    });
    await member('bank-a');
    expect((await visit('bank-a')).exit).toBe(0);
    expect(JSON.parse(await memory())).toMatchObject({ chains: [{ seals: [{ seq: 1 }, { seq: 2 }, { seq: 3 }] }] });
  });

  test.each([
    ['shorter', 2],
    ['gone', 0],
  ])('`verify --remember` fails if the list of backups that it saw last time is now %s', async (_, upTo) => {
    await member('bank-a');
    await visit('bank-a');
    const before = await memory();
    await rm(join(cwd, 'bank-a'), { recursive: true });
    await member('bank-a', upTo);
    // Without a memory nothing tells it from one that is on its way.
    if (upTo > 0) expect((await verify('--vault', 'bank-a')).exit).toBe(0);
    for (const depth of [[], ['--quick'], ['--all']]) {
      const again = await verify('--vault', 'bank-a', '--remember', 'seen.json', ...depth);
      expect(again).toMatchObject({ exit: 1 });
      expect(again.json()).toMatchObject({ code: 'VIOLATED', remembered: { written: false } });
      expect(codes(again)).toContain('HISTORY_ROLLED_BACK');
    }
    expect(await memory()).toBe(before);
  });

  test('`verify --remember` detects backups that were replaced since its last run', async () => {
    await member('bank-a');
    await visit('bank-a');
    const before = await memory();
    await member('other', 3, forked);
    expect((await verify('--vault', 'other')).exit).toBe(0);
    const again = await visit('other');
    expect([again.exit, codes(again)]).toEqual([1, ['HISTORY_FORKED']]);
    expect(await memory()).toBe(before);
  });

  test('`verify --remember` saves no state file unless verification passes', async () => {
    await member('bank-a');
    const [file = ''] = [...(fixture.vault as MemoryVault).objects.keys()].filter((key) => key.endsWith('.rlp'));
    await verify('--vault', 'bank-a');
    await unlink(join(cwd, 'bank-a', file));
    const missing = await visit('bank-a');
    expect(missing.exit).toBe(1);
    expect(JSON.stringify(missing.json())).toContain('ARTIFACT_MISSING');
    const unsure = await runCli(['verify', '--vault', 'bank-a', '--quick', '--remember', 'seen.json'], {
      cwd,
      now: () => NOW,
    });
    expect(unsure.stdout).toContain('not remembered');
    expect(existsSync(join(cwd, 'seen.json'))).toBe(false);
  });

  test('verify exits with 2 if the file that remembers its earlier runs is damaged, and leaves it unchanged', async () => {
    await member('bank-a');
    await writeFile(join(cwd, 'seen.json'), '{"format":"ledgerhold/seen/1"');
    const refused = await visit('bank-a');
    expect(refused.exit).toBe(2);
    expect(refused.json()).toMatchObject({ error: { name: 'SeenUnreadable' } });
    expect(await memory()).toBe('{"format":"ledgerhold/seen/1"');
  });

  test('concurrent `verify --remember` runs leave the longest backup history in the state file', async () => {
    await member('early', 2);
    await member('late');
    const ends = await Promise.all(['late', 'early', 'late', 'early'].map(visit));
    // Who began after the other's end is told that less is shown; it never writes that down.
    expect(ends.filter((_, n) => n % 2 === 0).map(({ exit }) => exit)).toEqual([0, 0]);
    expect(JSON.parse(await memory())).toMatchObject({ chains: [{ seals: [{}, {}, { seq: 3 }] }] });
  });

  test('`verify --remember` fails if a concurrent run saved a conflicting backup history', async () => {
    await member('bank-a');
    await member('other', 3, forked);
    await visit('other');
    const others = await memory();
    await unlink(join(cwd, 'seen.json'));
    // The time is asked for when a visit is written down: after the proof.
    const now = () => {
      writeFileSync(join(cwd, 'seen.json'), others);
      return NOW;
    };
    const flags = ['--vault', 'bank-a', '--public-key', 'public-key.pem', '--remember', 'seen.json', '--json'];
    const late = await runCli(['verify', ...flags], { cwd, now });
    expect([late.exit, codes(late)]).toEqual([1, ['HISTORY_FORKED']]);
    expect(late.json()).toMatchObject({ remembered: { written: false } });
    expect(await memory()).toBe(others);
  });

  test('`verify --remember` needs an existing folder, and cannot be used with a single named backup', async () => {
    await member('bank-a');
    expect((await verify('--vault', 'bank-a', '--remember', 'no/seen.json')).exit).toBe(2);
    expect((await verify('1', '--vault', 'bank-a', '--remember', 'seen.json')).exit).toBe(2);
  });
});

describe('comparing two members’ copies', () => {
  test('comparing two consortium members’ diverged backups finds the first manifest that differs', async () => {
    await member('bank-a');
    await member('bank-b', 3, forked);
    const exported = join(cwd, 'export/chain/consortium');
    await mkdir(exported, { recursive: true });
    await cp(join(cwd, 'bank-b/chain/consortium/manifests'), join(exported, 'manifests'), { recursive: true });
    await verify('--vault', 'bank-b', '--remember', 'bank-b.json');
    for (const other of ['bank-b', 'export', 'bank-b.json']) {
      const found = await verify('--quick', '--vault', 'bank-a', '--compare', other);
      expect([found.exit, codes(found)]).toEqual([1, ['HISTORY_FORKED']]);
      expect(getFindings(found)[0]?.text).toContain('manifest 2 of consortium is ');
    }
  });

  test('comparing two consortium members’ matching backups passes, and reports if one is behind', async () => {
    await member('bank-a');
    await member('bank-b');
    await member('slow', 1);
    const same = await verify('--vault', 'bank-a', '--compare', 'bank-b');
    expect([same.exit, codes(same)]).toEqual([0, []]);
    expect(same.json()).toMatchObject({ compared: [{ chains: [{ node: 'consortium', seq: 3 }] }] });
    await verify('--vault', 'bank-a', '--remember', 'bank-a.json');
    for (const [here, others] of [
      ['bank-a', ['slow']],
      ['slow', ['bank-a', 'bank-a.json']],
    ] as const) {
      const found = await verify('--vault', here, '--compare', ...others);
      expect(found.exit).toBe(0);
      expect(codes(found)).toEqual(others.map(() => 'HISTORY_LAGS'));
    }
    const text = await runCli(
      ['verify', '--vault', 'bank-a', '--public-key', 'public-key.pem', '--compare', 'slow', '--compare', 'bank-b'],
      { cwd },
    );
    expect(text.stdout).toMatch(/compared with .*slow\/?: consortium up to manifest 1\n/);
    expect(text.stdout).toMatch(/^Verified 1 chain /);
  });

  test('`verify --compare` answers unknown if the other copy is not signed by a trusted key', async () => {
    await member('bank-a');
    const strangers = await createThreeRunHistory();
    await member('strange', 3, strangers.vault);
    const found = await verify('--vault', 'bank-a', '--compare', 'strange');
    expect([found.exit, codes(found)]).toEqual([3, ['OTHER_UNPROVEN']]);
  });

  test('`verify --compare` does not compare an empty vault, or one of another network', async () => {
    await member('bank-a');
    await visit('bank-a');
    await writeFile(join(cwd, 'beta.json'), (await memory()).replace('"acme"', '"beta"'));
    const foreign = await verify('--vault', 'bank-a', '--compare', 'beta.json');
    expect(foreign.exit).toBe(2);
    expect(foreign.json()).toMatchObject({ error: { name: 'ForeignVault' } });
    await mkdir(join(cwd, 'empty'));
    for (const other of ['empty', 'mistyped', 'public-key.pem']) {
      expect([other, (await verify('--vault', 'bank-a', '--compare', other)).exit]).toEqual([other, 2]);
    }
  });

  test('comparing two consortium members’ backups reports if their signing keys differ', async () => {
    await member('bank-a');
    await writeFile(join(cwd, 'public-key.pem'), generateKeys().publicKey);
    expect((await visit('bank-a')).exit).toBe(1);
  });
});
