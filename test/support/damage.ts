import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { LedgerholdError } from '#core/errors.ts';
import { TIMES } from './seeds.ts';

/** Bytes that end a number, a text or a line, or that make a length tiny or huge. */
const TELLING_BYTES = [0x00, 0x01, 0x7f, 0x80, 0xff, ...Buffer.from('09-\n "\'\\%(){}[]$:')];

type Edit = (before: Buffer, rest: Buffer) => readonly Uint8Array[];

const edits: fc.Arbitrary<Edit> = fc.oneof(
  fc.nat(7).map(
    (bit): Edit =>
      (before, rest) => [before, Buffer.of((rest[0] ?? 0) ^ (1 << bit)), rest.subarray(1)],
  ),
  fc.tuple(fc.constantFrom(...TELLING_BYTES), fc.constantFrom(1, 2, 4)).map(
    ([byte, count]): Edit =>
      (before, rest) => [before, Buffer.alloc(count, byte), rest.subarray(count)],
  ),
  fc.constantFrom(1, 8, 512, Infinity).map(
    (count): Edit =>
      (before, rest) => [before, rest.subarray(count)],
  ),
  fc.constantFrom(1, 8, 512).map(
    (count): Edit =>
      (before, rest) => [before, rest.subarray(0, count), rest],
  ),
);

/** `whole` with up to three changes: a flipped bit, overwritten bytes, lost bytes or repeated ones. */
function damage(whole: Buffer): fc.Arbitrary<Buffer> {
  // Half of the changes fall beside a byte that is not zero, because some formats are mostly padding.
  const filled = [...whole.keys()].filter((at) => whole[at] !== 0);
  const pick = (max: number) => fc.noBias(fc.nat(max));
  const place = fc.oneof(
    pick(whole.length - 1),
    pick(filled.length - 1).map((n) => filled[n] ?? 0),
  );
  return fc
    .array(fc.tuple(place, edits), { minLength: 1, maxLength: 3 })
    .map((changes) =>
      changes.reduce((bytes, [at, edit]) => Buffer.concat(edit(bytes.subarray(0, at), bytes.subarray(at))), whole),
    );
}

/**
 * Tests that `parse` accepts the sample, and that on damaged copies of it, it ends with a result or with one of our
 * own errors.
 */
export function testWithDamage(
  name: string,
  sample: () => Uint8Array | string | Promise<Uint8Array | string>,
  parse: (bytes: Buffer) => unknown,
): void {
  test(`reading ${name} ends with a result or one of our errors, however it is damaged`, async () => {
    const whole = Buffer.from(await sample());
    expect(await parse(Buffer.from(whole))).toBeDefined();
    const property = fc.property(damage(whole), async (bytes) => {
      try {
        await parse(Buffer.from(bytes));
      } catch (error) {
        if (!(error instanceof LedgerholdError)) throw error;
      }
    });
    await fc.assert(property, { numRuns: 100 * TIMES, endOnFailure: true });
  });
}

export const testTextWithDamage = (name: string, sample: string, parse: (text: string) => unknown): void =>
  testWithDamage(
    name,
    () => sample,
    (bytes) => parse(bytes.toString()),
  );
