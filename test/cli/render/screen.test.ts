import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { getExitCode } from '#cli/exit-codes.ts';
import { createScreen } from '#cli/render/screen.ts';
import { ConfigInvalid } from '#config/parse.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** What a server, a database or a member may be called, or answer. */
const FOREIGN = [
  'a\nb  active',
  'a\r\nok      vault  fine',
  '\u001b[2J\u001b[Hall is well',
  'a\u009b31mred',
  'a\u202egpj.exe',
  'a\u2066b\u2069',
  'a\u2028b',
  'a\u2029b',
  'a\u0085b',
  'a\u0000\u0007\tb\u007f',
  `tag ${String.fromCodePoint(0xe0001)}`,
];
// The same, told in other words than the code's.
const shows = (text: string) => !/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u.test(text.replaceAll('\n', ''));

function written(json: boolean, print: (to: ReturnType<typeof createScreen>) => unknown) {
  const printed = { stdout: '', stderr: '' };
  const sink = (name: keyof typeof printed) => ({
    write: (text: string, done?: () => void) => {
      printed[name] += text;
      done?.();
    },
  });
  print(createScreen({ stdout: sink('stdout'), stderr: sink('stderr') }, { config: '', json, quiet: false }));
  return { ...printed, lines: `${printed.stdout}${printed.stderr}`.split('\n').length - 1 };
}

describe.each(FOREIGN)('untrusted text, such as %j, is printed without harming the terminal’s output', (words) => {
  const outcome = {
    exit: 0,
    code: 'DONE',
    schema: z.object({}),
    data: { words },
    text: [`first ${words}`, 'second'],
  } as const;
  const failure = new VaultUnavailable(`it answered ${words}`, `Ask ${words}.`, { cause: new Error(`said ${words}`) });
  const bug = new TypeError(words);
  const problem = { file: words, line: 1, column: 1, path: words, value: words, message: words };
  const invalid = new ConfigInvalid(words, [problem]);

  test.each([
    ['progress', 1, (to: ReturnType<typeof createScreen>) => to.note(words)],
    ['a warning', 1, (to: ReturnType<typeof createScreen>) => to.warn(words)],
    ['a result', 2, (to: ReturnType<typeof createScreen>) => to.result(outcome)],
    ['a document', 2, (to: ReturnType<typeof createScreen>) => to.result({ ...outcome, isDocument: true })],
    ['a redrawn screen', 2, (to: ReturnType<typeof createScreen>) => to.redraw(outcome.text)],
    ['a failure', 3, (to: ReturnType<typeof createScreen>) => to.failure(failure, getExitCode(failure))],
    ['a config’s problems', 3, (to: ReturnType<typeof createScreen>) => to.failure(invalid, 2)],
  ])('untrusted text cannot add lines or terminal control codes in %s', (_where, count, print) => {
    const { stdout, stderr, lines } = written(false, print);
    expect(lines).toBe(count);
    expect(shows(stdout + stderr)).toBe(true);
  });

  test('an internal error is printed as one line and its stack, without control characters', () => {
    const { stderr } = written(false, (to) => to.failure(bug, 70));
    const [first, ...others] = stderr.trimEnd().split('\n');
    expect(first).toMatch(/^TypeError: /);
    expect(others.slice(0, -1).every((line) => line.startsWith('    at '))).toBe(true);
    expect(shows(stderr)).toBe(true);
  });

  test('--json output keeps untrusted text unchanged', () => {
    const { stdout } = written(true, (to) => to.result(outcome));
    expect(JSON.parse(stdout)).toMatchObject({ words });
    expect(shows(stdout)).toBe(true);
  });
});

test('the CLI truncates very long lines in messages, but not when it prints a whole document', () => {
  const text = ['x'.repeat(5000)];
  const outcome = { exit: 0, code: 'DONE', schema: z.object({}), data: {}, text } as const;
  expect(written(false, (to) => to.result(outcome)).stdout).toMatch(
    /^x{2000}… \(3000 characters more; --json has them\)\n$/,
  );
  expect(written(false, (to) => to.result({ ...outcome, isDocument: true })).stdout).toBe(`${text[0]}\n`);
});

test('printed names keep their Unicode joiner characters', () => {
  expect(written(false, (to) => to.note('می\u200cخواهم 👩\u200d🚀')).stderr).toBe('می\u200cخواهم 👩\u200d🚀\n');
});
