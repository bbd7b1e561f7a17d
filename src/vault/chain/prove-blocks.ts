import type { ChainRecord } from '../../core/chain/chain.ts';
import { type Finding, violation } from '../../core/proof.ts';
import type { ProvenRange } from '../../protocols/ethereum/export-range.ts';
import { chainFileKey } from '../layout.ts';

/** Compares a record with the blocks of its file, which are proved by themselves. */
export function proveRecord({ node, file, start, end, transactions }: ChainRecord, blocks: ProvenRange): Finding[] {
  const compared: readonly (readonly [what: string, said: string | number, is: string | number])[] = [
    [`hash of block ${start.number}`, start.hash, blocks.start.hash],
    [`parent of block ${start.number}`, start.parentHash, blocks.start.parentHash],
    [`parent of block ${end.number}`, end.parentHash, blocks.end.parentHash],
    ['number of transactions', transactions, blocks.transactions],
    ['size of the blocks', file.blockBytes, blocks.blockBytes],
  ];
  const wrong = compared
    .filter(([, said, is]) => said !== is)
    .map(([what, said, is]) => `${what} is ${is}, not ${said}`);
  if (wrong.length === 0) return [];
  const key = chainFileKey(node, file.name);
  return [violation('RECORD_WRONG', key, `the record of ${key} contradicts its blocks: ${wrong.join('; ')}`)];
}
