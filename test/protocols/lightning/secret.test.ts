import { randomBytes } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { deriveNodeId, deriveNodeIdReadingFromSecret, detectSecretFormat } from '#protocols/lightning/secret.ts';

const words = (text: string, mark: Uint8Array = Buffer.alloc(32)): Buffer => Buffer.concat([mark, Buffer.from(text)]);
const ABANDON = `${'abandon '.repeat(11)}about`;

describe('an hsm_secret', () => {
  // Secrets and ids are of Core Lightning's own tests: test_names, and test_hsmtool_generatehsm_variants.
  test.each([
    [
      'raw',
      Buffer.from('lightning-1'.padEnd(32, '\0')),
      '0266e4598d1d3c415f572a8488830b60f7e744ed9235eb0b1ba93283b315c03518',
    ],
    ['words', words(ABANDON), '03653e90c1ce4660fd8505dd6d643356e93cfe202af109d382787639dd5890e87d'],
  ])('a Lightning node’s id is derived from its hsm_secret key file in the format "%s"', (form, bytes, id) => {
    expect(detectSecretFormat(bytes)).toBe(form);
    expect(deriveNodeId(bytes)).toBe(id);
    expect(deriveNodeIdReadingFromSecret(bytes)).toEqual({
      status: 'known',
      role: 'hsm-secret',
      identity: id,
      counters: [],
    });
  });

  test.each([
    ['encrypted', randomBytes(73)],
    ['words and passphrase', words(ABANDON, randomBytes(32))],
  ])('a Lightning hsm_secret key file in the format "%s" is recognized, but yields no node id', (form, bytes) => {
    expect(detectSecretFormat(bytes)).toBe(form);
    expect(deriveNodeIdReadingFromSecret(bytes)).toMatchObject({ status: 'known', identity: null });
  });

  test.each([
    ['nothing', Buffer.alloc(0)],
    ['zeros', Buffer.alloc(32)],
    ['only part of a secret', randomBytes(31)],
    ['eleven words', words(ABANDON.slice(0, -6))],
    ['one word per line', words(ABANDON.replaceAll(' ', '\n'))],
    ['a database', Buffer.from('SQLite format 3\0'.repeat(10))],
  ])('a file with %s is rejected as a Lightning hsm_secret key file', (_, bytes) => {
    expect(detectSecretFormat(bytes)).toBeUndefined();
    expect(deriveNodeIdReadingFromSecret(bytes).status).toBe('unknown');
  });

  test('parsing a Lightning hsm_secret key file never throws, whatever the bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
        expect(['known', 'unknown']).toContain(deriveNodeIdReadingFromSecret(bytes).status);
      }),
      { numRuns: 300 },
    );
  });
});
