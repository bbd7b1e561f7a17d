import { Writable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from '@jest/globals';
import { createBarProgress } from '#cli/render/bars.ts';

/** A terminal, as far as bars are drawn on it: everything that was ever written. */
function terminal() {
  let printed = '';
  const stream = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      printed += chunk.toString();
      done();
    },
  });
  const seen = () => stripVTControlCharacters(printed).split('\n');
  return { sink: Object.assign(stream, { isTTY: true, columns: 80, rows: 24 }), seen };
}

test('the CLI shows neither a spinner nor a “done” mark for a step that has not begun', async () => {
  const { sink, seen } = terminal();
  const bars = createBarProgress(sink, ['first', 'second', 'third'], true);
  bars.begin('first');
  const marks = (name: string) => new Set(seen().flatMap((line) => new RegExp(`(\\S+) ${name}`).exec(line)?.[1] ?? []));
  while (marks('first').size < 4) await sleep(50);
  // The mark of what waits, and at most the first frame.
  expect(marks('second').size).toBeLessThanOrEqual(2);
  bars.end('first', '1 kB');
  bars.begin('second');
  bars.fail('second', 'it is\nok  third');
  await bars.close();
  const [done] = [...marks('first')].slice(-1);
  expect(marks('third')).not.toContain(done);
  expect(seen().join('\n')).not.toMatch(/^ok {2}third/m);
});

test('progress bars leave Ctrl-C to the command, which must clean up before it exits', async () => {
  const before = process.listenerCount('SIGINT');
  const bars = createBarProgress(terminal().sink, ['first']);
  const during = process.listenerCount('SIGINT');
  await bars.close();
  expect(during).toBe(before);
});
