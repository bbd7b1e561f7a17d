import { stripVTControlCharacters } from 'node:util';
import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { createScreen } from '#cli/render/screen.ts';
import { wrapLines } from '#cli/render/wrap.ts';

function print(text: string[], { isTTY = true, columns = 80, env = {}, isDocument = false } = {}): string {
  let written = '';
  const stdout = { isTTY, columns, write: (part: string) => (written += part) };
  const screen = createScreen({ stdout, stderr: stdout, env }, { config: '', json: false, quiet: false });
  screen.result({ exit: 0, code: 'DONE', data: {}, schema: z.object({}), text, isDocument });
  return written;
}

const ROW = `fail    vault  ${'the folder cannot be read '.repeat(6).trim()}`;

describe('line wrapping', () => {
  test.each([
    ['a sentence', 'One two three four five six seven.', ['One two three four five', 'six seven.']],
    ['a list item', '  - one two three four five six', ['  - one two three four', '    five six']],
    ['a last column', 'ok  vault  one two three four', ['ok  vault  one two three', '           four']],
    ['a hash', 'ok  head  at 0123456789abcdef0123', ['ok  head  at', '    0123456789abcdef0123']],
    ['a comment', '  # one two three four five six', ['  # one two three four', '  # five six']],
    ['backticks', 'Then run `ledgerhold verify --deep` again.', ['Then run', '`ledgerhold verify --deep`', 'again.']],
    ['options in prose', 'Name it with --config FILE, or not.', ['Name it with --config', 'FILE, or not.']],
  ])('the CLI wraps %s to the terminal’s width with the right indentation', (_, line, expected) => {
    expect(wrapLines([line], 24)).toEqual(expected);
  });

  test.each([
    'ledgerhold restore apply restore-plan.json',
    'docker compose stop validator participant',
    'pg_restore --dbname "the new one" app.dump',
    'PRIVATE_CONFIG=ignore geth import blocks.rlp',
    'openssl ec -in signing-key.pem -pubout',
  ])('the CLI never wraps the shell command %s onto a second line', (command) => {
    for (const line of [`  ${command}`, `To go on, run: ${command}`, `old_app  tomorrow  ${command}`]) {
      expect(wrapLines([line], 24).at(-1)).toContain(command);
    }
  });

  test.each(['  - one two three four five six', 'One two three four five six'])(
    'the CLI wraps the prose line "%s" even if it directly follows shell commands',
    (line) => {
      expect(wrapLines(['  # why', '  true', line], 24)).toHaveLength(4);
    },
  );

  test('the CLI does not wrap long shell commands that follow a # comment, up to the next empty line', () => {
    const line = '  mv the-old-folder the-new-folder';
    expect(wrapLines(['  # why', line, '', line], 24)).toEqual([
      '  # why',
      line,
      '',
      '  mv the-old-folder',
      '  the-new-folder',
    ]);
  });
});

describe('terminal output', () => {
  test.each([60, 80, 0])('terminal output fits a terminal that reports %d columns, and loses no word', (columns) => {
    const shown = stripVTControlCharacters(print([ROW], { columns }));
    expect(Math.max(...shown.split('\n').map((line) => line.length))).toBeLessThanOrEqual(columns || 80);
    expect(shown.trim().split(/\s+/)).toEqual(ROW.split(/\s+/));
  });

  test('terminal output colors “fail” as a status label, but not inside a sentence', () => {
    expect(print(['fail    it may fail again'])).toBe('\u001b[31mfail\u001b[39m    it may fail again\n');
  });

  test.each([{ NO_COLOR: '1' }, { TERM: 'dumb' }])('terminal output has no color with %j', (env) => {
    expect(print(['fail    vault'], { env })).toBe('fail    vault\n');
  });

  test.each([{ isTTY: false }, { isDocument: true }])(
    'CLI output is not wrapped or colored if it is piped or is a document: %j',
    (options) => {
      expect(print([ROW], options)).toBe(`${ROW}\n`);
    },
  );
});
