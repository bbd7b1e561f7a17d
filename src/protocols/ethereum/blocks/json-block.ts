import * as z from 'zod';
import { BlockDamaged, RlpInvalid } from '../errors.ts';
import { BlockNotRebuilt } from '../nodes/errors.ts';
import { createBodyAgainstHeaderChecker } from './body.ts';
import { computeBlockHash } from './hash.ts';
import { getCandidateHashRules } from './hash-rules.ts';
import {
  createObjectCodec,
  createObjectListCodec,
  HEADER,
  LATER_HEADER,
  TRANSACTIONS,
  WITHDRAWAL,
} from './json-fields.ts';
import { type Keccak, toHex } from './keccak.ts';
import { createEmptyBlockLayout, parseBlockOffsetsIntoLayout } from './layout.ts';
import { encodeRlp, type RlpItem } from './rlp-write.ts';

const JsonBlock = z.looseObject({
  hash: z.string().regex(/^0x[0-9a-f]{64}$/i),
  transactions: z.array(
    z.looseObject({
      type: z
        .string()
        .regex(/^0x[0-9a-f]{1,2}$/i)
        .nullish(),
    }),
  ),
  uncles: z.array(z.string()).default([]),
  withdrawals: z.array(z.unknown()).nullish(),
});
type JsonBlock = z.infer<typeof JsonBlock>;

/** Builds a block's RLP from its JSON and its ommers. Throws `BlockNotRebuilt` if the result cannot be verified. */
export type RebuildBlock = (block: unknown, ommers: readonly unknown[]) => Uint8Array;

/**
 * Accepts the bytes only if they have the hash that the node reports, and if transactions, ommers and withdrawals match
 * the header. So a field that a client formats differently cannot go unnoticed.
 */
export function createJsonToRlpBlockRebuilder(keccak: Keccak): RebuildBlock {
  const layout = createEmptyBlockLayout();
  const check = createBodyAgainstHeaderChecker(keccak);

  function verifyRebuiltBlock(bytes: Uint8Array, reportedHash: string): void {
    parseBlockOffsetsIntoLayout(bytes, 0, bytes.length, layout);
    const hashes = getCandidateHashRules(bytes, layout, 'auto').map((rule) =>
      toHex(computeBlockHash(bytes, layout, rule, keccak)),
    );
    if (!hashes.includes(reportedHash)) {
      throw new BlockNotRebuilt(
        `block ${layout.number} would have the hash ${hashes[0]}, but the node says ${reportedHash}`,
      );
    }
    check(bytes, layout);
  }

  return (block, ommers) => {
    try {
      const json = JsonBlock.parse(block);
      if (ommers.length !== json.uncles.length) {
        throw new BlockNotRebuilt(`${ommers.length} of its ${json.uncles.length} ommers are known`);
      }
      const bytes = encodeRlp(toBlockItems(json, ommers));
      verifyRebuiltBlock(bytes, json.hash.toLowerCase());
      return bytes;
    } catch (error) {
      throw toRebuildError(error);
    }
  };
}

function toRebuildError(error: unknown): unknown {
  if (error instanceof BlockDamaged || error instanceof RlpInvalid) {
    return new BlockNotRebuilt(error.message, { cause: error });
  }
  if (!(error instanceof z.ZodError)) return error;
  const [issue] = error.issues;
  return new BlockNotRebuilt(
    `one of its fields is missing or has another form (${issue?.path.join('.') || issue?.code})`,
  );
}

function toBlockItems(json: JsonBlock, ommers: readonly unknown[]): RlpItem {
  const items = [toHeaderItem(json), json.transactions.map(toTransactionItem), ommers.map(toHeaderItem)];
  return json.withdrawals ? [...items, createObjectListCodec(WITHDRAWAL)(json.withdrawals)] : items;
}

/** Includes the optional fields of later forks that are present. A gap among them yields a wrong hash. */
function toHeaderItem(value: unknown): RlpItem {
  const header = z.record(z.string(), z.unknown()).parse(value);
  const later = LATER_HEADER.filter(([name]) => header[name] !== undefined && header[name] !== null);
  return createObjectCodec([...HEADER, ...later])(header);
}

function toTransactionItem(json: JsonBlock['transactions'][number]): RlpItem {
  const type = Number(json.type ?? 0);
  const fields = TRANSACTIONS[type];
  if (fields === undefined) throw new BlockNotRebuilt(`a transaction has the unknown type ${type}`);
  // Some clients report the signature's parity only as `v`.
  const list = createObjectCodec(fields)({ ...json, yParity: json['yParity'] ?? json['v'] });
  return type === 0 ? list : Buffer.concat([Uint8Array.of(type), encodeRlp(list)]);
}
