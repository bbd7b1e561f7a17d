import * as z from 'zod';
import { DryRunResult } from '#core/restore/weekly-dry-run.ts';
import type { Vault } from '#core/vault.ts';
import { appendRecord, readLogNewestFirst, toLog } from '../logs/numbered.ts';

/** `canary/dry-runs/<node>/<n>.json`: a weekly dry run on AWS. Every release accepts that folder, and none copies it. */
const DryRunRecord = DryRunResult.extend({ format: z.literal('ledgerhold/dry-run/1') });

const getLog = (node: string) => toLog(`canary/dry-runs/${node}/`);

export async function readLastDryRun(vault: Vault, node: string): Promise<DryRunResult | undefined> {
  return (await readLogNewestFirst(vault, getLog(node), DryRunRecord).next()).value?.value;
}

export async function recordDryRun(vault: Vault, node: string, result: DryRunResult): Promise<void> {
  await appendRecord(vault, getLog(node), () => ({ format: DryRunRecord.shape.format.value, ...result }));
}
