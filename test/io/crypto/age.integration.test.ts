import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import {
  AgeDamaged,
  createAgeDecryption,
  createAgeEncryption,
  generateAgeIdentity,
  InvalidIdentity,
  InvalidRecipient,
  WrongIdentity,
} from '#io/crypto/age.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { collect, createSampleBytes, splitIntoChunks } from '../../support/bytes.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';

const KIB64 = 65_536;
const sizes = [0, 1, KIB64 - 1, KIB64, KIB64 + 1, 2 * KIB64, 16 * KIB64, 16 * KIB64 + 1, 3_333_333];

let folder: string;
let key: { identity: string; recipient: string };
let other: { identity: string; recipient: string };

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'age-'));
  key = await generateAgeIdentity();
  other = await generateAgeIdentity();
  writeFileSync(join(folder, 'identity.txt'), `# a test's own\n${key.identity}\n`, { mode: 0o600 });
});
afterAll(() => rmSync(folder, { recursive: true }));

const encrypt = (bytes: Uint8Array, piece = 100_000) =>
  collect(createAgeEncryption([key.recipient]).filter({})(splitIntoChunks(bytes, piece)));
const decrypt = (bytes: Uint8Array, piece = 100_000) =>
  collect(createAgeDecryption(key.identity)(splitIntoChunks(bytes, piece)));

describe('age encryption', () => {
  test.each(sizes)(
    '%i bytes encrypted with the age file format decrypt unchanged, in chunks of any size',
    async (size) => {
      const plain = createSampleBytes(size);
      for (const piece of [7919, KIB64, 5 * KIB64 + 3]) {
        expect((await decrypt(await encrypt(plain, piece), piece + 1)).equals(plain)).toBe(true);
      }
    },
  );

  test('encrypting a stream never modifies the chunks that it has already output', async () => {
    const plain = createSampleBytes(3_333_333);
    const kept = await Array.fromAsync(createAgeEncryption([key.recipient]).filter({})(splitIntoChunks(plain, KIB64)));
    expect((await decrypt(Buffer.concat(kept))).equals(plain)).toBe(true);
  });

  test('a file encrypted for several public keys can be decrypted with any one of the private keys', async () => {
    const sealed = await collect(
      createAgeEncryption([other.recipient, key.recipient]).filter({})(splitIntoChunks(createSampleBytes(99), 10)),
    );
    for (const { identity } of [key, other]) {
      expect(await collect(createAgeDecryption(identity)(splitIntoChunks(sealed, 50)))).toEqual(createSampleBytes(99));
    }
  });

  test('a file of decryption keys may hold comments, blank lines, carriage returns and several keys', async () => {
    const file = `# created: today\r\n\r\n${other.identity}\r\n${key.identity}\r\n`;
    expect(await collect(createAgeDecryption(file)(splitIntoChunks(await encrypt(createSampleBytes(5)), 9)))).toEqual(
      createSampleBytes(5),
    );
  });

  test('two encryptions of the same bytes share no key and no nonce', async () => {
    const [one, two] = await Promise.all([encrypt(createSampleBytes(1000)), encrypt(createSampleBytes(1000))]);
    expect(one.subarray(-1016).equals(two.subarray(-1016))).toBe(false);
  });

  test('a wrong decryption key is distinguished from a damaged file', async () => {
    const opened = collect(
      createAgeDecryption(other.identity)(splitIntoChunks(await encrypt(createSampleBytes(5)), 9)),
    );
    await expect(opened).rejects.toThrow(WrongIdentity);
  });

  test.each(['', 'age1', 'age1qqqq', 'ssh-ed25519 AAAA', 'age1tag1xx'])(
    'encryption refuses the invalid public key %j at once',
    (text) => {
      expect(() => createAgeEncryption([text])).toThrow(InvalidRecipient);
    },
  );

  test('encryption keys that need a plugin of the `age` tool are refused as unsupported', () => {
    const yubikey = 'age1yubikey1qwt50d05nh5vutpdzmlg5wn80xq5negm4uj9ghv0snvdd3yysf5yw3rhl3t';
    expect(() => createAgeEncryption([yubikey])).toThrow(/the age plugin yubikey, and plugins are not supported/);
    expect(() => createAgeDecryption('AGE-PLUGIN-YUBIKEY-1Q')).toThrow(/plugins are not supported/);
    expect(() => createAgeEncryption(['age1tag1xx'])).toThrow(/is not an age recipient/);
  });

  test('encryption is refused if no public key is given', () => {
    expect(() => createAgeEncryption([])).toThrow(InvalidRecipient);
  });

  test.each([
    ['a secret given as recipient', () => createAgeEncryption([key.identity])],
    ['a misspelt identity', () => createAgeDecryption(`${key.identity.slice(0, -1)}!`)],
  ])('encryption and decryption errors do not leak %s', (_, call) => {
    const error = catchError(call);
    expect(error).toBeInstanceOf(Error);
    expect(dumpError(error)).not.toContain(key.identity.slice(20, 40));
  });

  test.each(['', '# only a comment', 'AGE-SECRET-KEY-1XX'])(
    'decryption refuses the invalid private key file %j',
    (text) => {
      expect(() => createAgeDecryption(text)).toThrow(InvalidIdentity);
    },
  );

  test('with encryption turned off, data passes through unchanged', async () => {
    expect(noEncryption.encoding).toBeUndefined();
    expect(await collect(noEncryption.filter({})(splitIntoChunks(createSampleBytes(100), 7)))).toEqual(
      createSampleBytes(100),
    );
  });
});

function catchError(call: () => unknown): unknown {
  try {
    return call();
  } catch (error) {
    return error;
  }
}

describe('a damaged age file', () => {
  test('decryption detects a flipped bit in any byte of an encrypted file', async () => {
    const sealed = await encrypt(createSampleBytes(40));
    for (let at = 0; at < sealed.length; at++) {
      const flipped = Buffer.from(sealed);
      flipped[at]! ^= 1 << (at % 8);
      const error = await captureRejection(decrypt(flipped));
      expect(error instanceof AgeDamaged || error instanceof WrongIdentity).toBe(true);
    }
  });

  test('decrypting a truncated file fails, and outputs no unverified data', async () => {
    const plain = createSampleBytes(3 * KIB64);
    const sealed = await encrypt(plain);
    const lengths = [0, 1, 50, 100, 166, 184, 200, 216, 217, 3000];
    for (let chunk = 1; chunk <= 3; chunk++) lengths.push(sealed.length - chunk * (KIB64 + 16), sealed.length - chunk);
    for (const length of lengths) {
      const seen: Uint8Array[] = [];
      const read = async () => {
        for await (const bytes of createAgeDecryption(key.identity)(
          splitIntoChunks(sealed.subarray(0, length), 10_000),
        ))
          seen.push(new Uint8Array(bytes));
      };
      await expect(read()).rejects.toThrow(AgeDamaged);
      const got = Buffer.concat(seen);
      expect(got.equals(plain.subarray(0, got.length))).toBe(true);
    }
  });

  test.each<[string, (header: Buffer, chunks: Buffer[]) => Buffer[]]>([
    ['swapped', (header, [a, b, c]) => [header, b!, a!, c!]],
    ['repeated', (header, [a, b, c]) => [header, a!, a!, b!, c!]],
    ['missing in the middle', (header, [a, , c]) => [header, a!, c!]],
    ['appended after the last', (header, [a, b, c]) => [header, a!, b!, c!, c!]],
  ])('decryption fails if a chunk of the encrypted file is %s', async (_, shuffle) => {
    const sealed = await encrypt(createSampleBytes(2 * KIB64 + 50));
    const payload = sealed.length - 2 * (KIB64 + 16) - 66;
    const ends = [payload, payload + KIB64 + 16, payload + 2 * (KIB64 + 16), sealed.length];
    const chunks = [0, 1, 2].map((at) => sealed.subarray(ends[at]!, ends[at + 1]!));
    const shuffled = Buffer.concat(shuffle(sealed.subarray(0, payload), chunks));
    await expect(decrypt(shuffled)).rejects.toThrow(AgeDamaged);
  });

  test('decryption fails early if the encrypted file’s header never ends', async () => {
    let pieces = 0;
    async function* endless() {
      for (;;) {
        pieces += 1;
        yield Buffer.alloc(10_000, 'a');
      }
    }
    await expect(collect(createAgeDecryption(key.identity)(endless()))).rejects.toThrow(AgeDamaged);
    expect(pieces).toBeLessThan(10);
  });
});

describe('the input stream of encryption', () => {
  test.each<[string, (source: AsyncIterable<Uint8Array>) => Promise<unknown>]>([
    ['when the header is refused', (source) => collect(createAgeDecryption(other.identity)(source))],
    ['when the reader stops early', (source) => firstOf(createAgeDecryption(key.identity)(source))],
  ])('decryption closes its input stream %s', async (_, read) => {
    let closed = false;
    const sealed = await encrypt(createSampleBytes(3 * KIB64));
    async function* source() {
      try {
        yield* splitIntoChunks(sealed, 1000);
      } finally {
        closed = true;
      }
    }
    await read(source()).catch(() => undefined);
    expect(closed).toBe(true);
  });

  test('encryption passes on an error of its input stream unchanged', async () => {
    const failure = new Error('the pipe broke');
    async function* source() {
      yield createSampleBytes(100);
      throw failure;
    }
    await expect(collect(createAgeEncryption([key.recipient]).filter({})(source()))).rejects.toBe(failure);
  });
});

async function firstOf(source: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _ of source) return;
}

const hasAge = spawnSync('age', ['--version']).status === 0;
const withAge = hasAge ? describe : describe.skip;

withAge(`the standard age tool${hasAge ? '' : ' (skipped: no age on the PATH)'}`, () => {
  const age = (args: string[], input: Uint8Array): Buffer => {
    const { status, stdout, stderr } = spawnSync('age', args, { input, maxBuffer: 64 << 20, timeout: 20_000 });
    expect([status, stderr.toString()]).toEqual([0, '']);
    return stdout;
  };

  test.each(sizes)(
    'the standard `age` encryption tool can decrypt a %i-byte file that Ledgerhold encrypted',
    async (size) => {
      const opened = age(['-d', '-i', join(folder, 'identity.txt')], await encrypt(createSampleBytes(size)));
      expect(opened.equals(createSampleBytes(size))).toBe(true);
    },
  );

  test.each(sizes)(
    'Ledgerhold can decrypt a %i-byte file that the standard `age` encryption tool encrypted',
    async (size) => {
      const written = join(folder, 'written.age');
      age(['-r', other.recipient, '-r', key.recipient, '-o', written], createSampleBytes(size));
      expect((await decrypt(readFileSync(written))).equals(createSampleBytes(size))).toBe(true);
      rmSync(written);
    },
  );
});
