import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { openBufferedNamedPipe, withLargeWrites } from '../../../src/io/process/large-pipe.ts';

async function writer(script: string) {
  const pipe = await openBufferedNamedPipe();
  const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', pipe.writeEnd, 'ignore'] });
  await pipe.closeWriteEnd();
  return { pipe, child, ended: once(child, 'exit') };
}

/** Writes `0 1 2 …` up to the count, some lines at a time. */
const counting = (count: number) =>
  `const fs = require('node:fs'); let lines = '';
   for (let i = 0; i < ${count}; i += 1) { lines += i + '\\n'; if (lines.length > 6000) { fs.writeSync(1, lines); lines = ''; } }
   fs.writeSync(1, lines);`;

describe('a large pipe', () => {
  test('a child process’s output reaches a slow reader complete and in order', async () => {
    const { pipe, ended } = await writer(counting(400_000));
    let text = '';
    let pieces = 0;
    for await (const piece of pipe.chunks) {
      text += piece.toString('latin1');
      pieces += 1;
      if (pieces % 3 === 0) await sleep(5);
    }
    expect(text === Array.from({ length: 400_000 }, (_, i) => `${i}\n`).join('')).toBe(true);
    expect(pieces).toBeLessThan(text.length / 150_000);
    expect(await ended).toEqual([0, null]);
  });

  test('a child process’s output pipe reaches EOF even if nothing is written', async () => {
    const { pipe } = await writer('');
    for await (const piece of pipe.chunks) expect(piece).toBeUndefined();
  });

  test('a child process fails if its output pipe is closed early', async () => {
    const { pipe, ended } = await writer(counting(50_000_000));
    for await (const piece of pipe.chunks) {
      expect(piece.length).toBeGreaterThan(0);
      break;
    }
    pipe.close();
    const [status] = (await ended) as [number | null];
    expect(status).not.toBe(0);
  });
});

describe('a program with large writes', () => {
  test.each([
    ['works', 'export BUFFER="$1"; shift; exec "$@"', '-o256K'],
    ['cannot run it', 'echo broken >&2; exit 125', ''],
    ['is missing', undefined, ''],
  ])(
    'a child program gets its arguments and input even if the output buffering tool stdbuf %s',
    async (_, stdbuf, buffer) => {
      const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
      const writeScript = (name: string, text: string) =>
        writeFile(join(folder, name), `#!/bin/sh\n${text}`, { mode: 0o755 });
      try {
        if (stdbuf !== undefined) await writeScript('stdbuf', stdbuf);
        await writeScript('tool', 'read -r line; [ "$1" = --version ] && exit 0; echo "$BUFFER|$1|$line"; exit 3');
        const [program = '', ...args] = withLargeWrites([join(folder, 'tool'), 'two $words']);
        const ended = spawnSync(program, args, { env: { PATH: folder }, input: 'input\n', encoding: 'utf8' });
        expect(ended).toMatchObject({ status: 3, stdout: `${buffer}|two $words|input\n`, stderr: '' });
      } finally {
        await rm(folder, { recursive: true });
      }
    },
  );
});
