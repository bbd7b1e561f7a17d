import { headerWith } from '../blocks/hash.ts';
import {
  EMPTY_LIST,
  type ExtraForm,
  type ExtraPieces,
  extraForm,
  isIstanbul,
  NOTHING,
  VANITY_BYTES,
} from '../blocks/hash-rules.ts';
import { hex, type Keccak } from '../blocks/keccak.ts';
import { type BlockLayout, FIELD, fieldAt, fieldEnd } from '../blocks/layout.ts';
import { isList, listItems, payloadAt } from '../blocks/rlp.ts';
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

/** The address whose key made a seal over `hash`. Undefined if no key can have made it. */
export type SignerOf = (hash: Uint8Array, seal: Uint8Array) => string | undefined;

export interface SealTools {
  readonly keccak: Keccak;
  readonly signerOf: SignerOf;
}

/** r, s and a recovery number. */
export const SEAL_BYTES = 65;
const ADDRESS_BYTES = 20;
const NOBODY = `0x${'00'.repeat(ADDRESS_BYTES)}`;
const NONE: BlockSeals = { protocol: 'none', listed: [], proposer: '', signers: [] };

/** Reads the header at `layout` and recovers its signers. Throws `RlpInvalid` if a list in extra data is damaged. */
export function readSeals(bytes: Uint8Array, layout: BlockLayout, clique: boolean, tools: SealTools): BlockSeals {
  if (clique) return cliqueSeals(bytes, layout, tools);
  const form = isIstanbul(bytes, layout) ? extraForm(bytes, layout) : undefined;
  if (form === undefined) return NONE;
  return form.items.length === 4 ? ibftSeals(bytes, layout, form, tools) : bftSeals(bytes, layout, form, tools);
}

/** Extra data: vanity, in checkpoints the signers, and the seal of one signer over everything before it. */
function cliqueSeals(bytes: Uint8Array, layout: BlockLayout, { keccak, signerOf }: SealTools): BlockSeals {
  const start = fieldAt(bytes, layout, FIELD.extraData);
  const end = fieldEnd(layout, FIELD.extraData);
  const listedBytes = end - start - VANITY_BYTES - SEAL_BYTES;
  if (listedBytes < 0 || listedBytes % ADDRESS_BYTES !== 0) return NONE;
  const listed = Array.from({ length: listedBytes / ADDRESS_BYTES }, (_, n) => {
    const at = start + VANITY_BYTES + n * ADDRESS_BYTES;
    return hex(bytes.subarray(at, at + ADDRESS_BYTES));
  });
  if (layout.number === 0) return { ...NONE, protocol: 'clique', listed };
  const signed = { before: [start, end - SEAL_BYTES], added: NOTHING } as const;
  const seal = bytes.subarray(end - SEAL_BYTES, end);
  const proposer = signerOf(keccak(headerWith(bytes, layout, signed)), seal) ?? '';
  return { protocol: 'clique', listed, proposer, signers: [proposer], ...headerVote(bytes, layout, proposer) };
}

/** Legacy IBFT: the proposer seals the header without seals; the others seal the block's hash and the byte 2. */
function ibftSeals(bytes: Uint8Array, layout: BlockLayout, { items }: ExtraForm, tools: SealTools): BlockSeals {
  const { keccak, signerOf } = tools;
  const [first = 0, sealAt = 0, sealsAt = 0, end = 0] = items;
  const listed = addressesIn(bytes, first, sealAt);
  if (layout.number === 0) return { ...NONE, protocol: 'ibft', listed };
  const start = fieldAt(bytes, layout, FIELD.extraData);
  const hashWith = (to: number, added: Uint8Array) =>
    keccak(headerWith(bytes, layout, { before: [start, start + VANITY_BYTES], kept: [first, to], added }));
  // This seal is over the hash of the hash.
  const proposer = signerOf(keccak(hashWith(sealAt, NO_SEALS)), contentOf(bytes, sealAt, sealsAt)) ?? '';
  const committed = keccak(hashWith(sealsAt, EMPTY_LIST), COMMIT);
  const signers = sealsIn(bytes, sealsAt, end).map((seal) => signerOf(committed, seal) ?? '');
  return { protocol: 'ibft', listed, proposer, signers, ...headerVote(bytes, layout, proposer) };
}

const NO_SEALS = Uint8Array.of(0x80, 0xc0);
const COMMIT = Uint8Array.of(2);

/** QBFT and IBFT 2.0: all seal the header with its round and without the seals. The proposer is the coinbase. */
function bftSeals(bytes: Uint8Array, layout: BlockLayout, { items }: ExtraForm, tools: SealTools): BlockSeals {
  const { keccak, signerOf } = tools;
  const [first = 0, listAt = 0, voteAt = 0, roundAt = 0, sealsAt = 0, end = 0] = items;
  const round = contentOf(bytes, roundAt, sealsAt);
  const protocol = round.length === 4 ? 'ibft2' : 'qbft';
  const listed = addressesIn(bytes, listAt, voteAt);
  if (layout.number === 0) return { ...NONE, protocol, listed };
  const start = fieldAt(bytes, layout, FIELD.extraData);
  const after = protocol === 'qbft' ? EMPTY_LIST : NOTHING;
  const hashOf = (kept: ExtraPieces['kept'], added: Uint8Array) =>
    keccak(headerWith(bytes, layout, { before: [start, start], ...(kept && { kept }), added }));
  const seals = sealsIn(bytes, sealsAt, end);
  const committed = hashOf([first, sealsAt], after);
  const signers = seals.map((seal) => signerOf(committed, seal) ?? '');
  const otherRound =
    listed.length === 0 || signers.some((signer) => listed.includes(signer))
      ? undefined
      : ROUNDS.find((other) => {
          const written = encodeRlp(
            protocol === 'qbft' ? Uint8Array.of(other).subarray(other === 0 ? 1 : 0) : Uint8Array.of(0, 0, 0, other),
          );
          const hash = hashOf([first, roundAt], Buffer.concat([written, after]));
          return seals.some((seal) => listed.includes(signerOf(hash, seal) ?? ''));
        });
  const proposer = addressAt(bytes, layout, FIELD.coinbase);
  const vote = voteIn(bytes, voteAt, roundAt, proposer);
  return {
    protocol,
    listed,
    proposer,
    signers,
    ...(otherRound !== undefined && { otherRound }),
    ...(vote && { vote }),
  };
}

/** Tried if no seal fits the round in the header, to name the cause. Later rounds are rare. */
const ROUNDS = Array.from({ length: 10 }, (_, round) => round);

const contentOf = (bytes: Uint8Array, at: number, end: number): Uint8Array => bytes.subarray(payloadAt(bytes, at), end);

/** The strings in the list at `at`. Throws `RlpInvalid` if one of them is a list. */
function contentsIn(bytes: Uint8Array, at: number, end: number): Uint8Array[] {
  const items: number[] = [];
  const count = listItems(bytes, at, end, items);
  return Array.from({ length: count }, (_, n) => {
    const start = items[n] ?? end;
    if (isList(bytes, start)) throw new RlpInvalid(start, 'a list stands where a seal or an address must');
    return contentOf(bytes, start, items[n + 1] ?? end);
  });
}

const addressesIn = (bytes: Uint8Array, at: number, end: number): string[] => contentsIn(bytes, at, end).map(hex);
const sealsIn = contentsIn;

const addressAt = (bytes: Uint8Array, layout: BlockLayout, field: number): string =>
  hex(bytes.subarray(fieldAt(bytes, layout, field), fieldEnd(layout, field)));

/** A vote in the header's own fields: on whom in the coinbase, and how in the nonce. */
function headerVote(bytes: Uint8Array, layout: BlockLayout, by: string): { readonly vote?: Vote } {
  const on = addressAt(bytes, layout, FIELD.coinbase);
  if (on === NOBODY) return {};
  return { vote: { by, on, add: bytes[fieldAt(bytes, layout, FIELD.nonce)] === 0xff } };
}

/** A vote as an item of its own. */
function voteIn(bytes: Uint8Array, at: number, end: number, by: string): Vote | undefined {
  if (!isList(bytes, at)) return undefined;
  const [on, how] = contentsIn(bytes, at, end);
  return on === undefined ? undefined : { by, on: hex(on), add: how?.[0] === 0xff };
}
