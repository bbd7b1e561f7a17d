import { MAX_BLOCK_SEALS } from '#core/parsing/input-limits.ts';
import { replaceHeaderExtraData } from '../blocks/hash.ts';
import {
  EMPTY_BYTES,
  EMPTY_LIST,
  type ExtraDataLayout,
  hasIstanbulMixHash,
  parseBftExtraDataOffsets,
  VANITY_BYTES,
} from '../blocks/hash-rules.ts';
import { type Keccak, toHex } from '../blocks/keccak.ts';
import { type BlockLayout, FIELD, getFieldBytes, getFieldEnd, getFieldPayloadStart } from '../blocks/layout.ts';
import { getPayloadStart, isList, readItemOffsets } from '../blocks/rlp.ts';
import { encodeRlp } from '../blocks/rlp-write.ts';
import { RlpInvalid } from '../errors.ts';
import type { SealProtocol, Vote } from './spans.ts';

/** What one header says about its consensus. */
export interface BlockSeals {
  readonly protocol: SealProtocol;
  readonly listed: readonly string[];
  readonly proposer: string;
  readonly signers: readonly string[];
  readonly otherRound?: number;
  readonly vote?: Vote;
}

/** Recovers the address that signed `hash`. Undefined if the seal is not a valid signature. */
export type RecoverSigner = (hash: Uint8Array, seal: Uint8Array) => string | undefined;

export interface SealTools {
  readonly keccak: Keccak;
  readonly recoverSigner: RecoverSigner;
}

/** A seal is an ECDSA signature: r, s and the recovery id. */
export const SEAL_BYTES = 65;
const ADDRESS_BYTES = 20;
const ZERO_ADDRESS = `0x${'00'.repeat(ADDRESS_BYTES)}`;
export const NONE: BlockSeals = { protocol: 'none', listed: [], proposer: '', signers: [] };

/** Reads the header at `layout` and recovers its signers. Throws `RlpInvalid` if a list in extra data is damaged. */
export function readHeaderSeals(
  bytes: Uint8Array,
  layout: BlockLayout,
  isClique: boolean,
  tools: SealTools,
): BlockSeals {
  if (isClique) return readCliqueSeals(bytes, layout, tools);
  const form = hasIstanbulMixHash(bytes, layout) ? parseBftExtraDataOffsets(bytes, layout) : undefined;
  if (form === undefined) return NONE;
  return form.items.length === 4
    ? readLegacyIbftSeals(bytes, layout, form, tools)
    : readBftSeals(bytes, layout, form, tools);
}

/** Reads the validators that a header lists, without the cost of its seals. Throws as `readHeaderSeals` does. */
export const readListedValidators = (bytes: Uint8Array, layout: BlockLayout, isClique: boolean): readonly string[] =>
  readHeaderSeals(bytes, layout, isClique, NO_RECOVERY).listed;

const NO_RECOVERY: SealTools = { keccak: () => EMPTY_BYTES, recoverSigner: () => undefined };

/** Extra data: vanity, in checkpoints the signers, and the seal of one signer over everything before it. */
function readCliqueSeals(bytes: Uint8Array, layout: BlockLayout, { keccak, recoverSigner }: SealTools): BlockSeals {
  const start = getFieldPayloadStart(bytes, layout, FIELD.extraData);
  const end = getFieldEnd(layout, FIELD.extraData);
  const listedBytes = end - start - VANITY_BYTES - SEAL_BYTES;
  if (listedBytes < 0 || listedBytes % ADDRESS_BYTES !== 0) return NONE;
  const listed = Array.from({ length: listedBytes / ADDRESS_BYTES }, (_, n) => {
    const at = start + VANITY_BYTES + n * ADDRESS_BYTES;
    return toHex(bytes.subarray(at, at + ADDRESS_BYTES));
  });
  if (layout.number === 0) return { ...NONE, protocol: 'clique', listed };
  const signed = { before: [start, end - SEAL_BYTES], added: EMPTY_BYTES } as const;
  const seal = bytes.subarray(end - SEAL_BYTES, end);
  const proposer = recoverSigner(keccak(replaceHeaderExtraData(bytes, layout, signed)), seal) ?? '';
  return { protocol: 'clique', listed, proposer, signers: [proposer], ...readHeaderVote(bytes, layout, proposer) };
}

/** Legacy IBFT: the proposer seals the header without seals; the others seal the block's hash and the byte 2. */
function readLegacyIbftSeals(
  bytes: Uint8Array,
  layout: BlockLayout,
  { items }: ExtraDataLayout,
  tools: SealTools,
): BlockSeals {
  const { keccak, recoverSigner } = tools;
  const [first = 0, sealAt = 0, sealsAt = 0, end = 0] = items;
  const listed = readAddressList(bytes, first, sealAt);
  if (layout.number === 0) return { ...NONE, protocol: 'ibft', listed };
  const start = getFieldPayloadStart(bytes, layout, FIELD.extraData);
  const vanity = [start, start + VANITY_BYTES] as const;
  const hashHeaderPrefix = (keptEnd: number, added: Uint8Array) =>
    keccak(replaceHeaderExtraData(bytes, layout, { before: vanity, kept: [first, keptEnd], added }));
  // The proposer signs the Keccak hash of the header's hash.
  const proposer = recoverSigner(keccak(hashHeaderPrefix(sealAt, NO_SEALS)), getPayload(bytes, sealAt, sealsAt)) ?? '';
  const committed = keccak(hashHeaderPrefix(sealsAt, EMPTY_LIST), COMMIT);
  const signers = readStringList(bytes, sealsAt, end).map((seal) => recoverSigner(committed, seal) ?? '');
  return { protocol: 'ibft', listed, proposer, signers, ...readHeaderVote(bytes, layout, proposer) };
}

const NO_SEALS = Uint8Array.of(0x80, 0xc0);
const COMMIT = Uint8Array.of(2);

/** QBFT and IBFT 2.0: all seal the header with its round and without the seals. The proposer is the coinbase. */
function readBftSeals(
  bytes: Uint8Array,
  layout: BlockLayout,
  { items }: ExtraDataLayout,
  tools: SealTools,
): BlockSeals {
  const { keccak, recoverSigner } = tools;
  const [first = 0, listAt = 0, voteAt = 0, roundAt = 0, sealsAt = 0, end = 0] = items;
  const round = getPayload(bytes, roundAt, sealsAt);
  const protocol = round.length === 4 ? 'ibft2' : 'qbft';
  const listed = readAddressList(bytes, listAt, voteAt);
  if (layout.number === 0) return { ...NONE, protocol, listed };
  const start = getFieldPayloadStart(bytes, layout, FIELD.extraData);
  const after = protocol === 'qbft' ? EMPTY_LIST : EMPTY_BYTES;
  const hashHeader = (keptEnd: number, added: Uint8Array) =>
    keccak(replaceHeaderExtraData(bytes, layout, { before: [start, start], kept: [first, keptEnd], added }));
  const seals = readStringList(bytes, sealsAt, end);
  const committed = hashHeader(sealsAt, after);
  const signers = seals.map((seal) => recoverSigner(committed, seal) ?? '');
  // Seals that are no signatures are none for another round either.
  const otherRound =
    listed.length === 0 || signers.every((signer) => signer === '') || signers.some((signer) => listed.includes(signer))
      ? undefined
      : ROUNDS.find((other) => {
          const written = encodeRlp(
            protocol === 'qbft' ? Uint8Array.of(other).subarray(other === 0 ? 1 : 0) : Uint8Array.of(0, 0, 0, other),
          );
          const hash = hashHeader(roundAt, Buffer.concat([written, after]));
          return seals.slice(0, SEALS_PER_ROUND).some((seal) => listed.includes(recoverSigner(hash, seal) ?? ''));
        });
  const proposer = toHex(getFieldBytes(bytes, layout, FIELD.coinbase));
  const vote = readVoteItem(bytes, voteAt, roundAt, proposer);
  return {
    protocol,
    listed,
    proposer,
    signers,
    ...(otherRound !== undefined && { otherRound }),
    ...(vote && { vote }),
  };
}

/** Rounds to try if no seal matches the header's round, to explain the mismatch. Later rounds are rare. */
const ROUNDS = Array.from({ length: 10 }, (_, round) => round);
/** The block is wrong anyway, so a few seals must do for the explanation. */
const SEALS_PER_ROUND = 4;

const getPayload = (bytes: Uint8Array, at: number, end: number): Uint8Array =>
  bytes.subarray(getPayloadStart(bytes, at), end);

/** The strings in the list at `at`. Throws `RlpInvalid` if one of them is a list, or there are too many. */
function readStringList(bytes: Uint8Array, at: number, end: number): Uint8Array[] {
  const items: number[] = [];
  const count = readItemOffsets(bytes, at, end, items);
  if (count > MAX_BLOCK_SEALS) throw new RlpInvalid(at, `it has more than ${MAX_BLOCK_SEALS} seals or validators`);
  return Array.from({ length: count }, (_, n) => {
    const start = items[n] ?? end;
    if (isList(bytes, start)) throw new RlpInvalid(start, 'there is a list instead of a seal or an address');
    return getPayload(bytes, start, items[n + 1] ?? end);
  });
}

/** Nearly every header lists the same validators as the one before. Threads send a shared array only once a batch. */
let lastList = { encoded: EMPTY_BYTES, addresses: [] as readonly string[] };

function readAddressList(bytes: Uint8Array, at: number, end: number): readonly string[] {
  const encoded = bytes.subarray(at, end);
  if (Buffer.compare(encoded, lastList.encoded) !== 0)
    lastList = { encoded: new Uint8Array(encoded), addresses: readStringList(bytes, at, end).map(toHex) };
  return lastList.addresses;
}

/** Clique and legacy IBFT store a vote in the header: the candidate in coinbase, and add or remove in the nonce. */
function readHeaderVote(bytes: Uint8Array, layout: BlockLayout, voterAddress: string): { readonly vote?: Vote } {
  const on = toHex(getFieldBytes(bytes, layout, FIELD.coinbase));
  if (on === ZERO_ADDRESS) return {};
  return { vote: { by: voterAddress, on, add: bytes[getFieldPayloadStart(bytes, layout, FIELD.nonce)] === 0xff } };
}

/** QBFT and IBFT 2.0 store a vote as a separate item of extraData. */
function readVoteItem(bytes: Uint8Array, itemStart: number, end: number, voterAddress: string): Vote | undefined {
  if (!isList(bytes, itemStart)) return undefined;
  const [on, how] = readStringList(bytes, itemStart, end);
  return on === undefined ? undefined : { by: voterAddress, on: toHex(on), add: how?.[0] === 0xff };
}
