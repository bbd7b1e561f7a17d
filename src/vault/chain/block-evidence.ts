import type { Result } from '#core/evidence/record.ts';
import { FILE_CODES, type Finding } from '#core/verify/proof.ts';
import { getChainPrefix } from '../layout/layout.ts';
import type { HistoryReport } from './verify-history.ts';

/** What a verification has found in a chain's blocks, or in their seals, from block `from` to the last. */
export interface BlocksVerdict {
  readonly node: string;
  readonly from: number;
  readonly subject: 'blocks' | 'seals';
  readonly findings: readonly Finding[];
}

/** Whether damage is about the content of a chain, and not about one of its files. */
export const isBlockDamage = (file: string): boolean => /^chain\/[^/]+\/(?:blocks|seals)$/.test(file);

/**
 * Wrong blocks in whole files are recorded under a name that no file has, so that reading the bytes back does not end
 * the damage. Only the same check does, if it passes from block 0 on.
 */
export function toBlockResults({ node, from, subject, findings }: BlocksVerdict, report: HistoryReport): Result[] {
  const isChanged = ({ code }: Finding) => FILE_CODES.test(code) || /^RECORD_(?:MISSING|CHANGED)$/.test(code);
  // That explains wrong blocks, and ends when the file is put back.
  if (report.findings.some(isChanged)) return [];
  const file = `${getChainPrefix(node)}${subject}`;
  const wrong = findings.find(({ level }) => level === 'violation');
  if (wrong !== undefined) return [{ kind: 'damaged', file, text: wrong.text }];
  if (from > 0 || report.head === null || report.status !== 'proven') return [];
  return [{ kind: 'read', blocks: [0, report.head.number], files: [file] }];
}
