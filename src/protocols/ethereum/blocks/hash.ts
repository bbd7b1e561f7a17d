import { BlockDamaged } from '../errors.ts';
import { type ExtraDataParts, type HashRule, selectHashedExtraData } from './hash-rules.ts';
import type { Keccak } from './keccak.ts';
import { type BlockLayout, FIELD, getFieldEnd } from './layout.ts';
import { getPayloadStart, getRlpPrefixLength, writeRlpPrefix } from './rlp.ts';

/** Throws `BlockDamaged` if the header's extraData does not have the format that the rule needs. */
export function computeBlockHash(bytes: Uint8Array, layout: BlockLayout, rule: HashRule, keccak: Keccak): Uint8Array {
  if (rule === 'keccak') return keccak(bytes.subarray(layout.header, layout.headerEnd));
  const parts = selectHashedExtraData(bytes, layout, rule);
  if (parts === undefined) throw new BlockDamaged(`its extra data does not have the form of ${rule}`);
  return keccak(replaceHeaderExtraData(bytes, layout, parts));
}

/** Returns a re-encoded copy of the header with its extraData rebuilt from the given parts. */
export function replaceHeaderExtraData(
  bytes: Uint8Array,
  layout: BlockLayout,
  { before, kept, added }: ExtraDataParts,
): Uint8Array {
  const listed = kept === undefined ? 0 : kept[1] - kept[0] + added.length;
  const extra = before[1] - before[0] + (kept === undefined ? 0 : getRlpPrefixLength(listed) + listed);
  const start = getPayloadStart(bytes, layout.header);
  const extraStart = layout.fields[FIELD.extraData] ?? start;
  const extraEnd = getFieldEnd(layout, FIELD.extraData);
  const length = extraStart - start + getRlpPrefixLength(extra) + extra + layout.headerEnd - extraEnd;
  const header = new Uint8Array(getRlpPrefixLength(length) + length);
  let at = writeRlpPrefix(header, 0, 0xc0, length);
  const appendByteRangeToHeader = (from: number, to: number) => {
    header.set(bytes.subarray(from, to), at);
    at += to - from;
  };
  appendByteRangeToHeader(start, extraStart);
  at = writeRlpPrefix(header, at, 0x80, extra);
  appendByteRangeToHeader(...before);
  if (kept !== undefined) {
    at = writeRlpPrefix(header, at, 0xc0, listed);
    appendByteRangeToHeader(...kept);
    header.set(added, at);
    at += added.length;
  }
  appendByteRangeToHeader(extraEnd, layout.headerEnd);
  return header;
}
