import { describe, expect, test } from '@jest/globals';
import { extractUrlSecrets, redactSecrets } from '#io/http/redact.ts';

const KEY = 'a1B2c3D4e5F6a7b8';
const secrets = extractUrlSecrets(`https://node.example.com/v3/${KEY}?token=tok%2Fen-of-ours&n=1`);

describe('a node’s error message', () => {
  test.each([
    ['the key', `invalid project id ${KEY}`],
    ['the key in capitals', `INVALID PROJECT ID ${KEY.toUpperCase()}`],
    ['the key within an address', `no route for /v3/${KEY}/`],
    ['the beginning of the key', `invalid key ${KEY.slice(0, 9)}...`],
    ['the end of the key', `invalid key ****${KEY.slice(-8)}`],
    ['a value of the query', 'bad token tok/en-of-ours'],
    ['a value of the query as it was sent', 'bad token tok%2Fen-of-ours'],
  ])('a node’s error message is shown without %s', (_, text) => {
    const repeated = redactSecrets(text, secrets);
    expect(repeated).toContain('***');
    for (const secret of [KEY, 'tok/en-of-ours', 'tok%2Fen-of-ours']) {
      for (let at = 0; at + 8 <= secret.length; at++) {
        expect(repeated.toLowerCase()).not.toContain(secret.slice(at, at + 8).toLowerCase());
      }
    }
  });

  test('a node’s error message is passed on unchanged if it has no secret', () => {
    const text = 'the method debug_getRawBlock does not exist/is not available on v3 (n = 1)';
    expect(redactSecrets(text, secrets)).toBe(text);
    expect(redactSecrets(text, ['', 'a'])).toBe(text);
  });
});
