import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { unpackTar } from '#io/compression/unpack.ts';

let cwd = '';
let archive: Buffer;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-unpack-'));
  await mkdir(join(cwd, 'to'));
  await writeFile(join(cwd, 'file'), 'x'.repeat(200_000));
  archive = execFileSync('tar', ['-cf', '-', '-C', cwd, 'file']);
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

async function* pieces(bytes: Uint8Array, failure?: Error): AsyncGenerator<Uint8Array, void> {
  yield bytes.subarray(0, 1000);
  yield bytes.subarray(1000);
  if (failure !== undefined) throw failure;
}

const unpack = (from: AsyncIterable<Uint8Array>, env: NodeJS.ProcessEnv = process.env) =>
  unpackTar(from, join(cwd, 'to'), env, new AbortController().signal);

describe('unpacking a tar archive', () => {
  test('a tar archive is unpacked', async () => {
    await unpack(pieces(archive));
    expect(await readFile(join(cwd, 'to/file'))).toEqual(await readFile(join(cwd, 'file')));
  });

  test('unpacking a tar archive fails if its stream fails at the very end, after the last file', async () => {
    await expect(unpack(pieces(archive, new Error('damaged')))).rejects.toThrow('damaged');
  });

  test('unpacking fails if the archive is truncated or tar is not installed', async () => {
    await expect(unpack(pieces(archive.subarray(0, 100_000)))).rejects.toMatchObject({ name: 'NotUnpacked' });
    await expect(unpack(pieces(archive), { PATH: cwd })).rejects.toMatchObject({ name: 'NotUnpacked' });
  });
});
