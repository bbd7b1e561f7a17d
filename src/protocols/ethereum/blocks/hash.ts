import { BlockDamaged } from '../errors.ts';
import { type ExtraPieces, filteredExtra, type HashRule } from './hash-rules.ts';
import type { Keccak } from './keccak.ts';
import { type BlockLayout, FIELD, fieldEnd } from './layout.ts';
import { headLength, payloadAt, writeHead } from './rlp.ts';

/** The block's hash by one rule. Throws `BlockDamaged` if the header does not have the rule's form. */
export function blockHash(bytes: Uint8Array, layout: BlockLayout, rule: HashRule, keccak: Keccak): Uint8Array {
  if (rule === 'keccak') return keccak(bytes.subarray(layout.header, layout.headerEnd));
  const pieces = filteredExtra(bytes, layout, rule);
  if (pieces === undefined) throw new BlockDamaged(`its extra data does not have the form of ${rule}`);
  return keccak(headerWith(bytes, layout, pieces));
}

/** The header with changed extra data. */
export function headerWith(bytes: Uint8Array, layout: BlockLayout, { before, kept, added }: ExtraPieces): Uint8Array {
  const listed = kept === undefined ? 0 : kept[1] - kept[0] + added.length;
  const extra = before[1] - before[0] + (kept === undefined ? 0 : headLength(listed) + listed);
  const start = payloadAt(bytes, layout.header);
  const extraStart = layout.fields[FIELD.extraData] ?? start;
  const extraEnd = fieldEnd(layout, FIELD.extraData);
  const length = extraStart - start + headLength(extra) + extra + layout.headerEnd - extraEnd;
  const header = new Uint8Array(headLength(length) + length);
  let at = writeHead(header, 0, 0xc0, length);
  const copy = (from: number, to: number) => {
    header.set(bytes.subarray(from, to), at);
    at += to - from;
  };
  copy(start, extraStart);
  at = writeHead(header, at, 0x80, extra);
  copy(...before);
  if (kept !== undefined) {
    at = writeHead(header, at, 0xc0, listed);
    copy(...kept);
    header.set(added, at);
    at += added.length;
  }
  copy(extraEnd, layout.headerEnd);
  return header;
}
