import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';
import { runCli } from '#test/support/cli/cli.ts';

let fixture: ChainCli;
let now: Date;
const cli: ChainCli['cli'] = (...args) => fixture.cli(...args);
const shareOf = (member: string) => join(fixture.cwd, member, 'ledgerhold/acme', member);
const verify = (member: string, ...args: string[]) =>
  cli('verify', '--vault', shareOf(member), '--public-key', 'public-key.pem', ...args);
const filesOf = async (member: string) =>
  (await readdir(join(shareOf(member), 'chain/consortium'))).filter((name) => name.includes('.rlp'));

beforeEach(async () => {
  now = new Date('2026-11-01T00:00:30Z');
  fixture = await startChainCli(32, () => now);
  fixture.node.setHead(23);
  for (const member of ['bank-a', 'bank-b']) await mkdir(join(fixture.cwd, member));
  await cli('backup');
  await cli('members', 'add', 'bank-a', '--folder', 'bank-a', '--deliver', '--no-chain-files');
  await cli('deliver');
});
afterEach(async () => fixture[Symbol.asyncDispose]());

/** The chain grows by a file, and what is new is delivered. */
async function grow(): Promise<void> {
  // A run by hand is told from others by its second.
  now = new Date(now.getTime() + 60_000);
  fixture.node.setHead(31);
  await cli('backup');
  await cli('deliver');
}

describe('a consortium member that receives only manifests', () => {
  test('a consortium member can subscribe to manifests only, and then receives no block files', async () => {
    expect(await filesOf('bank-a')).toEqual([]);
    const { members } = (await cli('members', 'list')).json() as { members: object[] };
    expect(members).toMatchObject([{ chainFiles: false, progress: 1, totals: { files: 0 } }]);
    for (const verb of [
      ['members', 'list', '--verbose'],
      ['status', '--verbose'],
    ]) {
      expect((await runCli(verb, { cwd: fixture.cwd })).stdout).toContain(
        'bank-a receives the backups (manifests only: no blocks to restore from)',
      );
    }
  });

  test('a copy with only manifests passes `verify --no-chain-files`, and fails a full verify', async () => {
    const proven = await verify('bank-a', '--no-chain-files', '--remember', 'seen.json');
    expect(proven.exit).toBe(0);
    expect(proven.json()).toMatchObject({ ok: true, code: 'WITHOUT_CHAIN_FILES', remembered: { written: true } });
    for (const depth of [[], ['--quick']]) {
      const whole = await verify('bank-a', ...depth);
      expect(whole.exit).toBe(1);
      expect(JSON.stringify(whole.json())).toMatch(/ARTIFACT_MISSING.*NO_CHAIN_FILES.*--no-chain-files/);
    }
    expect((await verify('bank-a', '--no-chain-files', '--quick')).json()).toMatchObject({
      error: { name: 'UsageError' },
    });
    const args = ['verify', '--vault', shareOf('bank-a'), '--public-key', 'public-key.pem', '--no-chain-files'];
    const { stdout } = await runCli(args, { cwd: fixture.cwd });
    expect(stdout).toMatch(/^Verified 1 chain, without chain files\.$/m);
  });

  test.each([
    ['a block file’s metadata', 'records', 'RECORD_MISSING'],
    ['the validators’ agreement', 'runs', 'EVIDENCE_CHANGED'],
    ['a signature', 'manifests/.sig', 'SIGNATURE_MISSING'],
  ])('`verify` on a member’s copy without block files fails if %s is deleted', async (_what, where, code) => {
    const [folder = '', ending = ''] = where.split('/');
    const under = join(shareOf('bank-a'), 'chain/consortium', folder);
    const [name = ''] = (await readdir(under)).filter((each) => each.endsWith(ending));
    await rm(join(under, name), { recursive: true });
    const found = await verify('bank-a', '--no-chain-files');
    expect([found.exit, JSON.stringify(found.json())]).toEqual([1, expect.stringContaining(`"${code}"`)]);
  });

  test('`verify` detects that the newest backups were removed, even from a copy without block files', async () => {
    await grow();
    const visit = (...args: string[]) => verify('bank-a', '--no-chain-files', ...args);
    expect((await visit('--remember', 'seen.json')).exit).toBe(0);
    const manifests = join(shareOf('bank-a'), 'chain/consortium/manifests');
    const last = (await readdir(manifests)).filter((name) => name.startsWith('00000002'));
    for (const name of last) await rm(join(manifests, name));
    const back = await visit('--remember', 'seen.json');
    expect([back.exit, JSON.stringify(back.json())]).toEqual([1, expect.stringContaining('HISTORY_ROLLED_BACK')]);
    // A member that takes the files has the very same story, and one that was told another has not.
    await cli('members', 'add', 'bank-b', '--folder', 'bank-b', '--deliver');
    await cli('deliver');
    expect((await visit('--compare', shareOf('bank-b'))).json()).toMatchObject({ code: 'WITHOUT_CHAIN_FILES' });
    const [own] = (await visit()).json()['heads'] as { sha256: string }[];
    const seals = [{ seq: 1, sha256: own?.sha256.replace(/^./, (digit) => (digit === '0' ? '1' : '0')) }];
    const chains = [{ kind: 'chain', node: 'consortium', seals, seenAt: '2026-11-01T00:00:00.000Z' }];
    const seen = JSON.stringify({ chains, format: 'ledgerhold/seen/1', network: 'acme' });
    await writeFile(join(fixture.cwd, 'other.json'), seen);
    const fork = await visit('--compare', 'other.json');
    expect([fork.exit, JSON.stringify(fork.json())]).toEqual([1, expect.stringContaining('HISTORY_FORKED')]);
  });

  test('a consortium member that turns on --chain-files receives the earlier block files', async () => {
    expect((await cli('members', 'set', 'bank-a')).json()).toMatchObject({ error: { name: 'UsageError' } });
    expect((await cli('members', 'set', 'bank-a', '--chain-files')).json()).toMatchObject({
      ok: true,
      code: 'ACTIVE',
      chainFiles: true,
    });
    expect((await cli('deliver')).json()).toMatchObject({
      members: [{ outcome: 'whole', objects: 3, totals: { files: 3 } }],
    });
    expect((await verify('bank-a')).json()).toMatchObject({ code: 'PROVEN' });
    await cli('members', 'set', 'bank-a', '--no-chain-files');
    await grow();
    expect(await filesOf('bank-a')).toHaveLength(3);
    expect((await verify('bank-a', '--no-chain-files')).json()).toMatchObject({ code: 'WITHOUT_CHAIN_FILES' });
    // Registered again it is what it was.
    const again = await cli('members', 'add', 'bank-a', '--folder', 'bank-a');
    expect(again.json()).toMatchObject({ chainFiles: false });
  });
});
