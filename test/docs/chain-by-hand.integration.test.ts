import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { cp, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from '@jest/globals';
import { type ChainCli, startChainCli } from '../support/chain/cli.ts';

/** The commands of a document, in a folder, as somebody would paste them. */
async function pasted(document: string, holding: string, cwd: string, replace: readonly [string, string][] = []) {
  const text = await readFile(join(import.meta.dirname, '../../docs', document), 'utf8');
  const blocks = [...text.matchAll(/^```sh\n(.*?)^```/gms)].map(([, block = '']) => block);
  const script = blocks.find((block) => block.includes(holding)) ?? '';
  expect(script).not.toBe('');
  const own = replace.reduce((left, [from, to]) => left.replaceAll(from, to), script);
  return promisify(execFile)('/bin/sh', ['-c', own], { cwd });
}

async function deliver({ cli }: ChainCli): Promise<void> {
  expect((await cli('members', 'add', 'bank-b', '--folder', 'bank-b', '--deliver')).exit).toBe(0);
  expect((await cli('deliver')).json()).toMatchObject({ members: [{ outcome: 'whole' }] });
}

/** Thirteen files in two runs, and a member who has them all. */
async function delivered(): Promise<ChainCli> {
  const it = await startChainCli(90);
  it.node.setHead(40);
  expect((await it.cli('backup', '--slot', '2026-11-24T06:00:00Z')).exit).toBe(0);
  it.node.setHead(89);
  expect((await it.cli('backup', '--slot', '2026-11-24T12:00:00Z')).exit).toBe(0);
  await mkdir(join(it.cwd, 'bank-b'));
  await deliver(it);
  return it;
}

/** Where a member's copy begins: the folder that has `chain`. */
async function copyIn(folder: string): Promise<string> {
  const entries = await readdir(folder, { recursive: true });
  const chain = entries.find((entry) => /(?:^|\/)chain$/.test(entry)) ?? '';
  return join(folder, chain, '..');
}

describe('the manual procedures in the docs', () => {
  test('the documented openssl steps verify a consortium member’s files, and detect changes', async () => {
    await using it = await delivered();
    const copy = await copyIn(join(it.cwd, 'bank-b'));
    const check = (key = join(it.cwd, 'public-key.pem')) =>
      pasted('../spec/formats/chain-v1.md', 'openssl', copy, [['/path/to/operator.pem', key]]);
    expect((await check()).stdout).toMatch(/the history of consortium is whole up to manifest [0-9a-f]{64}\n$/);
    const chain = join(copy, 'chain/consortium');
    for (const folder of ['.', 'records', 'manifests']) {
      const names = (await readdir(join(chain, folder))).filter((name) => /\.rlp|\.json/.test(name));
      const file = join(chain, folder, names[0] ?? '');
      const whole = await readFile(file);
      await writeFile(file, Buffer.from(whole).fill('x', 30, 31));
      await expect(check()).rejects.toThrow();
      await writeFile(file, whole);
    }
    expect((await check()).stderr).not.toContain('FAILED');
    const next = (await it.cli('keys', 'rotate')).json() as { publicKey: string };
    const config = join(it.cwd, 'ledgerhold.yaml');
    await writeFile(config, (await readFile(config, 'utf8')).replace('signing-key.pem', 'signing-key-2.pem'));
    expect((await it.cli('backup')).json()).toMatchObject({ code: 'SEALED', seq: 3 });
    expect((await it.cli('deliver')).exit).toBe(0);
    expect((await check(next.publicKey)).stdout).toBe((await check()).stdout);
    const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const stranger = join(it.cwd, 'stranger.pem');
    await writeFile(stranger, publicKey.export({ type: 'spki', format: 'pem' }));
    await expect(check(stranger)).rejects.toThrow();
  });

  test('the documented steps sort files of exported blocks by block number', async () => {
    await using it = await delivered();
    const { stdout } = await pasted('restore-chain.md', 'sort -n', join(it.cwd, 'vault/chain/consortium'));
    const files = stdout.trim().split('\n');
    expect(files).toHaveLength(13);
    const folder = 'vault/chain/consortium/';
    const verified = await it.cli('chain', 'verify', ...files.map((file) => `${folder}${file}`));
    expect(verified.json()).toMatchObject({ code: 'PROVEN', blocks: 90 });
  });

  test('following the docs turns a consortium member’s copy into a working vault for new backups', async () => {
    await using it = await delivered();
    await cp(await copyIn(join(it.cwd, 'bank-b')), join(it.cwd, 'new-vault'), { recursive: true });
    const door = ['--vault', 'new-vault', '--public-key', 'public-key.pem'];
    expect((await it.cli('verify', '--deep', ...door)).exit).toBe(0);
    const config = join(it.cwd, 'ledgerhold.yaml');
    await writeFile(config, (await readFile(config, 'utf8')).replace('folder: ./vault', 'folder: ./new-vault'));
    expect((await it.cli('backup')).json()).toMatchObject({ code: 'SEALED', seq: 3, head: { number: 89 } });
    expect((await it.cli('verify', '--deep', '--all', ...door)).exit).toBe(0);
    await deliver(it);
    expect((await it.cli('verify', '--vault', await copyIn(join(it.cwd, 'bank-b')), ...door.slice(2))).exit).toBe(0);
  });
});
