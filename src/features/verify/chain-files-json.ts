import * as z from 'zod';
import { VerifyStatusJson } from '#core/verify/verify-report.ts';
import { HASH_RULES } from '#protocols/ethereum/blocks/hash-rules.ts';
import type { Json } from '../shared/json.ts';
import { listNonSigners } from './committed-ranges.ts';
import type { ChainFilesResult } from './verify-chain-files.ts';

const LastBlock = z.object({ number: z.number(), hash: z.string() });
const FirstBlock = LastBlock.extend({ parentHash: z.string() });
const BlocksByRule = z.partialRecord(z.enum(HASH_RULES), z.int());

const FileJson = z.object({
  file: z.string(),
  compression: z.enum(['none', 'gzip', 'zstd', 'bzip2']),
  bytes: z.int(),
  blocks: z.int(),
  transactions: z.int(),
  unchecked: z.int(),
  rules: BlocksByRule,
  first: FirstBlock.nullable(),
  last: LastBlock.nullable(),
  problems: z.array(
    z.object({ error: z.string(), text: z.string(), block: z.number().optional(), offset: z.int().optional() }),
  ),
  moreProblems: z.int(),
});

const CommittedJson = z.object({
  from: z.int(),
  to: z.int(),
  protocol: z.enum(['qbft', 'ibft', 'ibft2', 'clique', 'none']),
  validators: z.array(z.string()).nullable(),
  quorum: z.int().nullable(),
  byContract: z.literal(true).optional(),
  least: z.int(),
  most: z.int(),
  sealed: z.record(z.string(), z.int()),
  never: z.array(z.string()),
});

export const ChainFilesJson = z.object({
  status: VerifyStatusJson,
  first: FirstBlock.nullable(),
  last: LastBlock.nullable(),
  blocks: z.int(),
  transactions: z.int(),
  bytes: z.int(),
  rules: BlocksByRule,
  uncheckedSeals: z.int(),
  committed: z.array(CommittedJson).optional(),
  files: z.array(FileJson),
});

export function toChainFilesJson(result: ChainFilesResult): Json<typeof ChainFilesJson> {
  const { status, totals, uncheckedSeals, ranges } = result;
  const files = result.files.map((file) => ({
    file: file.file,
    compression: file.compression,
    bytes: file.bytes,
    blocks: file.blocks,
    transactions: file.transactions,
    unchecked: file.unchecked,
    rules: file.rules,
    first: file.first ?? null,
    last: file.last ?? null,
    problems: file.problems,
    moreProblems: file.moreProblems,
  }));
  return {
    status,
    first: files[0]?.first ?? null,
    last: files.at(-1)?.last ?? null,
    blocks: totals.blocks,
    transactions: totals.transactions,
    bytes: totals.bytes,
    rules: totals.rules,
    uncheckedSeals,
    ...(ranges && { committed: ranges.map((range) => ({ ...range, never: listNonSigners(range) })) }),
    files,
  };
}
