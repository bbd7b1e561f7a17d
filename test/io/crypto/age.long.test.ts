import { expect, test } from '@jest/globals';
import {
  AgeDamaged,
  createAgeDecryption,
  createAgeEncryption,
  generateAgeIdentity,
  WrongIdentity,
} from '#io/crypto/age.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../../support/bytes.ts';
import { captureRejection } from '../../support/errors.ts';
import { IS_LONG_RUN } from '../../support/seeds.ts';

/** The gate flips one bit in nearly every byte. */
const STEP = IS_LONG_RUN ? 1 : 9;

test('flipping any single bit of an encrypted file makes its decryption fail', async () => {
  const { identity, recipient } = await generateAgeIdentity();
  const sealed = await collect(createAgeEncryption([recipient]).filter({})(splitIntoChunks(createSampleBytes(40), 40)));
  for (let bit = 0; bit < sealed.length * 8; bit += STEP) {
    const flipped = Buffer.from(sealed);
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    const error = await captureRejection(collect(createAgeDecryption(identity)(splitIntoChunks(flipped, 500))));
    expect(error instanceof AgeDamaged || error instanceof WrongIdentity).toBe(true);
  }
});
