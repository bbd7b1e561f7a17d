import { expect, test } from '@jest/globals';
import { type ColumnType, encodeRows } from '#io/postgres/restores/binary/encode.ts';

function encode(rows: string, types: readonly ColumnType[], room = 200): string | undefined {
  const output = Buffer.alloc(room, 0xaa);
  const length = encodeRows(Buffer.from(rows), types, output);
  return length === undefined ? undefined : output.toString('hex', 0, length);
}

const HEADER = '5047434f50590aff0d0a000000000000000000';

test.each<[ColumnType, string, string]>([
  ['bool', 't', '00000001 01'],
  ['int2', '-32768', '00000002 8000'],
  ['int4', '2147483647', '00000004 7fffffff'],
  ['int8', '-4294967297', '00000008 fffffffeffffffff'],
  ['int8', '9007199254740993', '00000008 0020000000000001'],
  ['bytea', '\\\\x00ff80a1b2', '00000005 00ff80a1b2'],
  ['text', '\\N', 'ffffffff'],
  ['text', '\\\\N\\tä', '00000005 5c4e09c3a4'],
  ['int4[]', '{7,NULL}', '00000020 00000001 00000000 00000017 00000002 00000001 00000004 00000007 ffffffff'],
])('the %s %j gets its binary form', (type, text, field) => {
  expect(encode(`${text}\n`, [type])).toBe(`${HEADER}0001${field.replaceAll(' ', '')}ffff`);
});

test.each<[ColumnType, string[]]>([
  ['bool', ['', 'true', 'T', '1']],
  ['int2', ['32768', '-32769']],
  ['int4', ['', '-', '+1', ' 1', '1.0', '0x10', '1_000', '2147483648', '-2147483649']],
  ['int8', ['9223372036854775808', '-9223372036854775809', '9'.repeat(400)]],
  ['bytea', ['', 'abcd', '\\\\001', '\\x00', '\\\\x0', '\\\\xAB', '\\\\x00 11', '\\\\x001122g344556677']],
  ['text', ['\\.', '\\101', '\\x41', 'a\\N', '\\Na', 'a\r', 'a\\', 'a\tb']],
  ['int4[]', ['', '{', '{1,}', '{{1},{2}}', '[0:0]={1}', '{"1"}', '{null}', '{1}2']],
])('a batch is not converted if a value of the type %s has an unusual form', (type, values) => {
  expect(values.filter((value) => encode(`\\N\n${value}\n\\N\n`, [type]) !== undefined)).toEqual([]);
});

test.each(['a\n', 'a\nb\n', 'a\tb', 'a\tb\tc\n'])('%j is not converted as rows of two columns', (rows) => {
  expect(encode(rows, ['text', 'text'])).toBeUndefined();
});

test('rows are never cut to fit the output', () => {
  const encodeInto = (room: number) => encode('abc\t\\\\x0011223344\n', ['text', 'bytea'], room);

  expect(encodeInto(39)).toHaveLength(2 * 39);
  for (let room = 0; room < 39; room += 1) expect(encodeInto(room)).toBeUndefined();
});
