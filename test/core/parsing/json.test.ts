import { expect, test } from '@jest/globals';
import { MAX_JSON_DEPTH } from '#core/parsing/input-limits.ts';
import { describeJsonError, parseJsonText, tryParseJson } from '#core/parsing/json.ts';

const nest = (depth: number) => `${'['.repeat(depth)}${']'.repeat(depth)}`;

test('JSON may be nested up to the limit, and brackets in strings do not count', () => {
  expect(JSON.stringify(tryParseJson(nest(MAX_JSON_DEPTH)))).toBe(nest(MAX_JSON_DEPTH));
  const strings = ['\\', `"${'['.repeat(500)}`];
  expect(tryParseJson(JSON.stringify(strings))).toEqual(strings);
});

test.each([
  ['{\n "a": 1,\n}', 'line 3, column 1: a name in double quotes is expected'],
  ['{\n "a": 1\n "b": 2}', 'line 3, column 2: a comma is expected'],
  ['{"a" 1}', 'line 1, column 6: a colon is expected'],
  ['{"a": [1, True]}', 'line 1, column 11: text must be in double quotes'],
  ['{"a": "C:\\data"}', 'line 1, column 7: a backslash in text must be doubled'],
  ['{\n // note\n}', 'line 2, column 2: comments are not allowed'],
  ['', 'line 1, column 1: it ends too early'],
  ['[},'.repeat(100_000), 'line 1, column 2: a value is expected'],
  ['{}\n{}', 'line 2, column 1: the end of the file is expected'],
  ['{"a": [', 'line 1, column 8: it ends too early'],
  [nest(MAX_JSON_DEPTH + 1), 'line 1, column 101: it is nested more than 100 levels deep'],
])('invalid JSON %# is refused with its position', (text, description) => {
  expect(tryParseJson(text)).toBeUndefined();
  expect(describeJsonError(text)).toBe(description);
});

test.each([
  [Buffer.from('{\n"name": "Zürich"}', 'latin1'), 'line 2, column 11: UTF-8 is expected'],
  [Buffer.from('\ufeff{}', 'utf16le'), 'line 1, column 1: UTF-8 is expected'],
])(
  'a file in another encoding is refused with the position of its first invalid byte (case %#)',
  (bytes, description) => {
    expect(describeJsonError(bytes)).toBe(description);
  },
);

test('the error for a file that is not JSON has a position, and does not quote the file', () => {
  expect(() => parseJsonText('{"key": secret}')).toThrow(
    /^it is not JSON: line 1, column 9: text must be in double quotes$/,
  );
});
