import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { createMessageSplitter } from '#ledgers/lightning/replication/plugin/messages.ts';

/** With quotes, backslashes and braces more often than by chance. */
const TEXT = fc.string({
  unit: fc.oneof(fc.constantFrom('"', '\\', '{', '}', ']'), fc.string({ unit: 'binary', minLength: 1, maxLength: 1 })),
});

describe('messages from lightningd', () => {
  test('the Lightning plugin parses lightningd’s JSON messages however they are split into chunks', async () => {
    const objects = fc.array(fc.dictionary(TEXT, fc.array(TEXT, { maxLength: 3 }), { maxKeys: 3 }), { maxLength: 4 });
    const gaps = fc.constantFrom('', '\n\n', ' \n');
    await fc.assert(
      fc.property(objects, gaps, fc.array(fc.nat(400)), (messages, gap, cuts) => {
        const stream = Buffer.from(messages.map((each) => JSON.stringify(each) + gap).join(''));
        const places = [0, ...cuts.filter((at) => at < stream.length).sort((a, b) => a - b), stream.length];
        const cut = createMessageSplitter();
        const found = places.flatMap((from, at) => cut(stream.subarray(from, places[at + 1])));
        expect(found.map(String)).toEqual(messages.map((each) => JSON.stringify(each)));
      }),
    );
  });

  test('an oversized message from lightningd is read to its end, and then rejected with its size', () => {
    const split = createMessageSplitter(10);
    expect(split(Buffer.from('{"a":"12"} {"a":"')).map(String)).toEqual(['{"a":"12"}']);
    expect(split(Buffer.from('0123456789'))).toEqual([]);
    expect(() => split(Buffer.from('"} '))).toThrow(expect.objectContaining({ sizeBytes: 18 }));
  });

  test('unexpected data between lightningd’s messages is an error', () => {
    expect(() => createMessageSplitter()(Buffer.from('{} hello {}'))).toThrow('not JSON: hello {}');
  });
});
