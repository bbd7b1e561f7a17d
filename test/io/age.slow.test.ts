import { expect, test } from '@jest/globals';
import {
  AgeDamaged,
  createAgeDecryption,
  createAgeEncryption,
  generateAgeIdentity,
  WrongIdentity,
} from '../../src/io/age.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../support/bytes.ts';
import { captureRejection } from '../support/errors.ts';

test('flipping any single bit of an encrypted file makes its decryption fail', async () => {
  const { identity, recipient } = await generateAgeIdentity();
  const sealed = await collect(createAgeEncryption([recipient]).filter({})(splitIntoChunks(createSampleBytes(40), 40)));
  for (let bit = 0; bit < sealed.length * 8; bit++) {
    const flipped = Buffer.from(sealed);
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    const error = await captureRejection(collect(createAgeDecryption(identity)(splitIntoChunks(flipped, 500))));
    expect(error instanceof AgeDamaged || error instanceof WrongIdentity).toBe(true);
  }
});
