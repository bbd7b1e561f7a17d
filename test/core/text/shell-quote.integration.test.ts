import { execFileSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { quoteShellArg, quoteShellPath } from '#core/text/shell-quote.ts';

/** What a shell makes of the words, each ended by NUL. */
const heard = (words: readonly string[]): string[] =>
  execFileSync('sh', ['-c', `printf '%s\\0' ${words.join(' ')}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1);

const ODD = [
  '',
  'plan.json',
  'my plan.json',
  "it's",
  '"',
  '$HOME `id` $(id)',
  '~/splice',
  '*',
  '#no',
  '!!',
  '=ls',
  '{a,b}',
  'two\nlines',
  'ends\n\n',
  '\n',
  '-v\tx',
  '--\n',
  '100% \\n \\',
  "%s'\n%d",
  '\u001b[2J',
  'a\u202eb',
  'Zürich 東京',
  'a;b&c|d>e',
];

test('a shell expands each quoted word to its original text', () => {
  expect(heard(ODD.map(quoteShellArg))).toEqual(ODD);
});

test('shell quoting round-trips any text', async () => {
  const text = fc.string({ unit: 'grapheme' }).filter((each) => !each.includes('\0'));
  await fc.assert(
    fc.property(fc.array(text, { minLength: 1, maxLength: 50 }), (texts) => {
      expect(heard(texts.map(quoteShellArg))).toEqual(texts);
    }),
    { numRuns: 50 },
  );
});

test('shell quoting writes unprintable characters in octal, on one line', () => {
  expect(quoteShellArg('two\nlines')).toBe(`"$(printf 'two\\012lines')"`);
  expect(quoteShellArg('validator-1/7')).toBe('validator-1/7');
});

test('a file name that begins with a dash is not read as an option', () => {
  expect(quoteShellPath('-rf')).toBe('./-rf');
  expect(quoteShellPath('- my plan.json')).toBe("'./- my plan.json'");
});
