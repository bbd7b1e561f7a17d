import { randomBytes } from 'node:crypto';
import secp256k1 from 'secp256k1';
import { ISTANBUL_MIX } from '#protocols/ethereum/blocks/hash-rules.ts';
import { type Keccak, toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { encodeRlp } from '#protocols/ethereum/blocks/rlp-write.ts';
import { createMembers, type Member } from '#test/support/chain/sealed-chain.ts';

export type Engine = 'qbft' | 'clique';

export const VALIDATORS = 20;
/** The fewest seals that 20 validators need, so that the rest of the work weighs most. */
export const QUORUM = 14;

const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n;
const EMPTY = new Uint8Array(0);
const WORD = new Uint8Array(32);

/** Yields a chain of empty blocks with valid seals, from genesis on. The proposer and the signers rotate. */
export async function* generateSealedBlocks(engine: Engine, count: number, keccak: Keccak) {
  const members = await createMembers(VALIDATORS);
  const addresses = members.map(({ address }) => address);
  const signers = members.map(createFastSigner);
  const noOmmers = keccak(encodeRlp([]));
  const emptyRoot = keccak(encodeRlp(EMPTY));
  const bloom = new Uint8Array(256);
  const nonce = new Uint8Array(8);
  const nobody = new Uint8Array(20);
  let parent: Uint8Array = WORD;
  for (let number = 0; number < count; number++) {
    const turn = number % VALIDATORS;
    const coinbase = engine === 'qbft' && number > 0 ? (addresses[turn] ?? nobody) : nobody;
    const integers = [1, number, 8_000_000, 0, 1_700_000_000 + number].map(toBytes);
    const fields = [parent, noOmmers, coinbase, WORD, emptyRoot, emptyRoot, bloom, ...integers];
    const buildHeader = (extra: Uint8Array) => [...fields, extra, engine === 'qbft' ? ISTANBUL_MIX : WORD, nonce];
    const hashHeader = (extra: Uint8Array) => keccak(encodeRlp(buildHeader(extra)));
    const sign = (hash: Uint8Array, seals: number) => {
      const value = toInteger(hash);
      return [...signers, ...signers].slice(turn, turn + seals).map((signer) => signer(value));
    };
    let extra: Uint8Array;
    if (engine === 'qbft') {
      // In round 0, the validators sign the block's hash.
      parent = hashHeader(encodeRlp([WORD, addresses, [], EMPTY, []]));
      extra = encodeRlp([WORD, addresses, [], EMPTY, sign(parent, number === 0 ? 0 : QUORUM)]);
    } else {
      const unsealed = Buffer.concat([WORD, ...(number % 30_000 === 0 ? addresses : [])]);
      extra = Buffer.concat([unsealed, ...sign(hashHeader(unsealed), 1)]);
      parent = hashHeader(extra);
    }
    yield { number, hash: toHex(parent), bytes: encodeRlp([buildHeader(extra), [], []]) };
  }
}

/**
 * ECDSA with one nonce for all signatures, which leaves only modular arithmetic. It gives the key away, but the
 * signatures are valid, and as costly to recover as any others.
 */
function createFastSigner({ key }: Member): (hash: bigint) => Uint8Array {
  const nonce = randomBytes(32);
  const point = secp256k1.publicKeyCreate(nonce);
  const r = toInteger(point.subarray(1));
  const rDigits = r.toString(16).padStart(64, '0');
  const isOdd = point[0] === 3;
  const inverse = invert(toInteger(nonce));
  const offset = (r * toInteger(key)) % CURVE_ORDER;
  return (hash) => {
    const s = (inverse * (hash + offset)) % CURVE_ORDER;
    const isHigh = s > CURVE_ORDER / 2n;
    const sDigits = (isHigh ? CURVE_ORDER - s : s).toString(16).padStart(64, '0');
    return Buffer.from(`${rDigits}${sDigits}${isOdd === isHigh ? '00' : '01'}`, 'hex');
  };
}

/** By Fermat's little theorem. */
const invert = (value: bigint): bigint =>
  Array.from((CURVE_ORDER - 2n).toString(2)).reduce(
    (power, bit) => (power * power * (bit === '1' ? value : 1n)) % CURVE_ORDER,
    1n,
  );

const toInteger = (bytes: Uint8Array): bigint => BigInt(toHex(bytes));

function toBytes(value: number): Uint8Array {
  const digits = value === 0 ? '' : value.toString(16);
  return Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex');
}
