import * as z from 'zod';
import { hasRunOnColdStorage } from '#core/restore/lazy-loading.ts';
import { Comparison } from '#core/sets/comparison.ts';
import { Coverage, DrillRecord, findComparison, splitCoverage } from '#core/sets/drill.ts';
import type { Json } from '../../shared/json.ts';
import type { DrillReport } from './run-drill.ts';

export const DrillJson = DrillRecord.omit({ format: true, network: true, node: true, signer: true }).extend({
  coverage: Coverage.optional(),
  /** What a passed test of databases has compared with the backup. */
  compared: Comparison.optional(),
  /** The node had a newer backup, so this test neither raises nor ends DRILL_FAILED and DRILL_OVERDUE. */
  isOlder: z.literal(true).optional(),
  /** `rtoMilliseconds` does not include the time until RDS has loaded the restored storage. */
  isStorageCold: z.literal(true).optional(),
  record: z.string().nullable(),
  unrecorded: z.string().optional(),
  execution: z.string().optional(),
  /** In the second account: what a real recovery there would lack. */
  gaps: z.array(z.object({ text: z.string(), remedy: z.string(), isBlocking: z.boolean().optional() })).optional(),
});

export const toDrillJson = ({
  result,
  record,
  unrecorded,
  execution,
  gaps,
  isOlder,
}: DrillReport): Json<typeof DrillJson> => ({
  set: result.set,
  manifest: result.manifest,
  outcome: result.outcome,
  ...splitCoverage(result.steps),
  compared: findComparison(result),
  rtoMilliseconds: result.rtoMilliseconds,
  ...(hasRunOnColdStorage(result) && { isStorageCold: true }),
  startedAt: result.startedAt,
  endedAt: result.endedAt,
  ...(isOlder && { isOlder }),
  record,
  ...(gaps && { gaps: [...gaps] }),
  ...(unrecorded && { unrecorded: unrecorded.reason }),
  ...(execution !== undefined && { execution }),
});
