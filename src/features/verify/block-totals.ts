import { type HashRule } from '#protocols/ethereum/blocks/hash-rules.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';

export type BlockTotals = Pick<ChainFileReport, 'blocks' | 'transactions' | 'bytes' | 'unchecked' | 'rules'>;

export function sumBlockTotals(reports: readonly ChainFileReport[]): BlockTotals {
  const sumFieldOverReports = (field: Exclude<keyof BlockTotals, 'rules'>) =>
    reports.reduce((total, each) => total + each[field], 0);
  const rules: Partial<Record<HashRule, number>> = {};
  for (const report of reports) {
    for (const [rule, blocks] of Object.entries(report.rules) as [HashRule, number][]) {
      rules[rule] = (rules[rule] ?? 0) + blocks;
    }
  }
  return {
    blocks: sumFieldOverReports('blocks'),
    transactions: sumFieldOverReports('transactions'),
    bytes: sumFieldOverReports('bytes'),
    unchecked: sumFieldOverReports('unchecked'),
    rules,
  };
}
