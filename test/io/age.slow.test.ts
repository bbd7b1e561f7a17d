import { expect, test } from '@jest/globals';
import {
  AgeDamaged,
  createAgeDecryption,
  createAgeEncryption,
  generateAgeIdentity,
  WrongIdentity,
} from '../../src/io/age.ts';
import { collect, cut, sample } from '../support/bytes.ts';
import { failureOf } from '../support/said.ts';

test('each single flipped bit of an age file is found', async () => {
  const { identity, recipient } = await generateAgeIdentity();
  const sealed = await collect(createAgeEncryption([recipient]).filter({})(cut(sample(40), 40)));
  for (let bit = 0; bit < sealed.length * 8; bit++) {
    const flipped = Buffer.from(sealed);
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    const error = await failureOf(collect(createAgeDecryption(identity)(cut(flipped, 500))));
    expect(error instanceof AgeDamaged || error instanceof WrongIdentity).toBe(true);
  }
});
