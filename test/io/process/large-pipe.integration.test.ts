import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { openBufferedNamedPipe } from '#io/process/large-pipe.ts';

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
