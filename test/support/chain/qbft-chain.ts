import { type Input, RLP } from '@ethereumjs/rlp';
import { ISTANBUL_MIX } from '#protocols/ethereum/blocks/hash-rules.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { type Account, keccak, sign, toBytes, toQuantity } from '../../fakes/quorum/accounts.ts';
import { EMPTY_ROOT, NO_OMMERS } from '../../fakes/quorum/blocks.ts';

const GAS_LIMIT = 30_000_000;

/** A genesis and `count` empty blocks after it, one a second until now. Real Besu imports them, and can go on from there. */
export function buildQbftChain(validators: readonly Account[], count: number) {
  const addresses = validators
    .map(({ address }) => address)
    .toSorted()
    .map(toBytes);
  const signers = validators.slice(0, Math.ceil((2 * validators.length) / 3));
  const encodeExtra = (seals: Input) => RLP.encode([new Uint8Array(32), addresses, [], 0, seals]);
  const start = Math.floor(Date.now() / 1000) - count;
  const blocks: Uint8Array[] = [];
  const hashes: string[] = [];
  let hash: Uint8Array = new Uint8Array(32);
  for (let number = 0; number <= count; number += 1) {
    const proposer = number === 0 ? new Uint8Array(20) : addresses[number % addresses.length];
    const roots = [EMPTY_ROOT, EMPTY_ROOT, EMPTY_ROOT, new Uint8Array(256)];
    const fields: Input[] = [hash, NO_OMMERS, proposer, ...roots, 1, number, GAS_LIMIT, 0, start + number];
    const buildHeader = (seals: Input): Input => [...fields, encodeExtra(seals), ISTANBUL_MIX, new Uint8Array(8)];
    hash = keccak(RLP.encode(buildHeader([])));
    blocks.push(RLP.encode([buildHeader(number === 0 ? [] : signers.map((signer) => sign(hash, signer))), [], []]));
    hashes.push(toHex(hash));
  }
  const qbft = { epochlength: 30_000, blockperiodseconds: 1, requesttimeoutseconds: 3 };
  const genesis = {
    config: { chainId: 4711, berlinBlock: 0, qbft },
    nonce: '0x0',
    timestamp: toQuantity(start),
    gasLimit: toQuantity(GAS_LIMIT),
    difficulty: '0x1',
    mixHash: toHex(ISTANBUL_MIX),
    extraData: toHex(encodeExtra([])),
    alloc: {},
  };
  return { genesis, blocks, hashes };
}
