import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { parseMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import {
  parsePackedRequest,
  parseRequestWithoutStatements,
} from '#ledgers/lightning/replication/plugin/parse-request.ts';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';

/** What a JSON string can contain, as bytes in Latin-1: escapes, UTF-8, halves of surrogate pairs, and invalid UTF-8. */
const CHARACTERS = ['a', ']', ',', '\\"', '\\\\', '\\n', '\\u00e9', '\\ud83c\\udf0a', '\\uD83C', '\\uDF0A'].concat(
  ['é', '€', '\u{1f30a}'].map((each) => Buffer.from(each).toString('latin1')),
  ['\xff', '\xe2\x82', '\x80'],
);
const LONG = `"${'x'.repeat(100_000)}"`;

const buildRequest = (params: string): Buffer =>
  Buffer.from(`{"id":7,"method":"db_write","params":{${params}}}`, 'latin1');
const getWrites = ({ params }: { readonly params?: unknown }) => (params as { readonly writes: unknown }).writes;

describe('parsing a large request from lightningd', () => {
  test('parsing a large lightningd request in slices gives the same bytes as parsing it at once', async () => {
    const pattern = fc.array(fc.constantFrom(...CHARACTERS), { maxLength: 5 }).map((each) => each.join(''));
    const statements = fc.oneof(
      fc.tuple(pattern, fc.nat(20_000)).map(([text, times]) => [`"${text.repeat(times)}"`]),
      fc.tuple(pattern, fc.nat(5000)).map(([text, times]) => Array.from({ length: times }, () => `"${text}"`)),
    );
    await fc.assert(
      fc.property(fc.array(statements, { maxLength: 3 }), fc.constantFrom(',', ' ,\n'), (groups, comma) => {
        const request = buildRequest(
          `"writes": [${groups.flat().join(comma)}], "data_version": 5${' '.repeat(40_000)}`,
        );
        const parsed = parsePackedRequest(request);
        const expected = packStatements(getWrites(parseMessage(request)) as string[]);
        expect(expected.equals(getWrites(parsed) as Buffer)).toBe(true);
        for (const each of [parsed, parseRequestWithoutStatements(request)])
          expect(each).toMatchObject({ id: 7, method: 'db_write', params: { data_version: 5 } });
      }),
    );
  });

  test.each([
    ['an extra comma', `"writes":[${LONG},]`],
    ['a missing comma', `"writes":[${LONG} ${LONG}]`],
    ['an unknown escape', `"writes":[${LONG},"\\x",${LONG}]`],
    ['a control character', `"writes":[${LONG},"\n",${LONG}]`],
    ['an unterminated string', `"writes":[${LONG},"a]`],
    ['an unterminated list', `"writes":[${LONG}`],
    ['an error after the list', `"writes":[${LONG}],"data_version":`],
  ])('the Lightning plugin rejects a large JSON request from lightningd that has %s', (_what, params) => {
    expect(() => parsePackedRequest(buildRequest(params))).toThrow(/JSON/);
    expect(() => parseRequestWithoutStatements(buildRequest(params))).toThrow(/JSON/);
  });

  test.each([
    ['a number among the statements', `"writes":[${LONG},1]`],
    ['a list among the statements', `"writes":[${LONG},["a"]]`],
    ['another `writes` field before the statements', `"other":{"writes":[${LONG}]},"writes":["a"]`],
    ['`writes` twice', `"writes":[${LONG}],"writes":["a"]`],
  ])('the Lightning plugin parses a large request with %s just as JSON.parse does', (_what, params) => {
    expect(parsePackedRequest(buildRequest(params))).toEqual(parseMessage(buildRequest(params)));
  });
});
