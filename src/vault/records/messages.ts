import * as z from 'zod';
import { MESSAGES_PREFIX, OpenProblem } from '#core/checks/messages.ts';
import type { Vault } from '#core/vault.ts';
import { readIfIntact } from '../logs/documents.ts';
import { appendRecord, findNewestNumber, toLog } from '../logs/numbered.ts';

/** `canary/messages/<schedule>/<n>.json`: the open problems of one schedule of the watchdog. The newest record counts. */
const OpenProblems = z.strictObject({ format: z.literal('ledgerhold/messages/1'), problems: z.array(OpenProblem) });

const getLog = (schedule: string) => toLog(`${MESSAGES_PREFIX}${schedule}/`);

/** A damaged record counts as empty, so its problems are sent again. */
export async function readOpenProblems(vault: Vault, schedule: string): Promise<OpenProblem[]> {
  const log = getLog(schedule);
  const newest = await findNewestNumber(vault, log);
  if (newest === 0) return [];

  return (await readIfIntact(vault, log.keyOf(newest), OpenProblems))?.value.problems ?? [];
}

export async function storeOpenProblems(vault: Vault, schedule: string, problems: readonly OpenProblem[]) {
  await appendRecord(vault, getLog(schedule), () => ({ format: 'ledgerhold/messages/1', problems }));
}
