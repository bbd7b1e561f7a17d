import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { findBackgroundRateLimit } from '#features/shared/transfer/background-rate.ts';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';
import { loadTestContext } from '#test/support/context.ts';

const RATE = 'backgroundRateLimit: 100 MB/s\n';

let fixture: ChainCli;

beforeEach(async () => {
  fixture = await startChainCli(16);
  await fixture.configure(RATE);
  await fixture.cli('backup');
});

afterEach(async () => {
  jest.restoreAllMocks();
  await fixture[Symbol.asyncDispose]();
});

/** Runs a command, and resolves to how often the chain's files have passed the limit of this process. */
async function countLimitedPasses(...args: string[]): Promise<number> {
  const limit = findBackgroundRateLimit(await loadTestContext({ cwd: fixture.cwd }));
  if (limit === undefined) throw new Error('the config has no rate');

  const sizes: number[] = [];
  const spy = jest.spyOn(limit, 'limitStream').mockImplementation(async function* (source) {
    let bytes = 0;
    for await (const chunk of source) {
      bytes += chunk.length;
      yield chunk;
    }
    sizes.push(bytes);
  });
  expect(await fixture.cli(...args)).toMatchObject({ exit: 0 });
  spy.mockRestore();

  const vault = join(fixture.cwd, 'vault');
  const files = (await readdir(vault, { recursive: true })).filter((name) => /\.rlp(\.\w+)?$/.test(name));
  const fileSizes = await Promise.all(files.map(async (name) => (await stat(join(vault, name))).size));
  return sizes.filter((size) => fileSizes.includes(size)).length / files.length;
}

test('the read-back is limited, and `verify` is not', async () => {
  expect(await countLimitedPasses('serve', '--once')).toBe(1);
  expect(await countLimitedPasses('verify', '--all')).toBe(0);
});

test('a copy to the second vault is limited, and getting the backups back from it is not', async () => {
  await fixture.configure(`${RATE}readBack: { perDay: 0 GB }\nsecondVault: { folder: ./second }`);
  expect(await countLimitedPasses('serve', '--once')).toBe(1);

  await rm(join(fixture.cwd, 'vault'), { recursive: true });
  await mkdir(join(fixture.cwd, 'vault'));
  expect(await countLimitedPasses('catch-up')).toBe(0);
});

test('a delivery counts each file once for each member', async () => {
  for (const id of ['a', 'b']) await mkdir(join(fixture.cwd, id));
  const members = 'members: [{ id: bank-a, folder: ./a }, { id: bank-b, folder: ./b }]';
  await fixture.configure(`${RATE}readBack: { perDay: 0 GB }\n${members}`);
  for (const id of ['bank-a', 'bank-b']) await fixture.cli('members', 'add', id, '--deliver');

  expect(await countLimitedPasses('deliver')).toBe(2);
});

test('`doctor` says that the schedule fits the rate, and nothing without one', async () => {
  expect((await fixture.cli('doctor')).stdout).toMatch(/deliveries take [^"]* at 100 MB\/s, which fits the schedule/);

  await fixture.configure('');
  expect((await fixture.cli('doctor')).stdout).not.toContain('background-rate');
});

test.each(['0 MB/s', '20 MB', '20 Mb/s'])('the rate %s is refused, with an example', async (rate) => {
  await fixture.configure(`backgroundRateLimit: ${rate}`);

  expect(await fixture.cli('serve', '--once')).toMatchObject({ exit: 2, stdout: expect.stringContaining('50 MB/s') });
});
