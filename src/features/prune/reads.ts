import type { Inspections } from '#vault/files/inspect-files.ts';
import type { ReadPlan } from '#vault/retention/node-pass.ts';
import { dependsOnRepositoryRead, type RetentionPlan, type RetentionRequest } from '#vault/retention/retain.ts';
import type { ExpirePorts } from '#vault/sets/expire.ts';
import { openRepositoryReader, readBudgetLeft } from '../shared/evidence/repository-reads.ts';
import { logWarning } from '../shared/log.ts';
import type { PruneContext } from './context.ts';
import { planRetentionWithReads } from './history.ts';

interface Reads {
  readonly maxReadBytes: number;
  readonly inspect: ((plan: RetentionPlan) => Promise<Inspections>) | undefined;
  readonly janitors: Pick<ExpirePorts, 'snapshots' | 'volumes'>;
}

/** Plans retention on this machine. pgBackRest verifies its repositories before a full or damaged backup expires. */
export async function planAfterReads(ctx: PruneContext, request: RetentionRequest, reads: Reads): Promise<ReadPlan> {
  const { config } = ctx;
  const { vault, firstVault, node } = request;
  const { maxReadBytes, inspect } = reads;

  const plan = async (each: RetentionRequest): Promise<ReadPlan> => {
    const { plan: decided, fileResults } = await planRetentionWithReads(ctx, maxReadBytes, each);
    return { ...decided, fileResults, repositoryResults: each.repositoryResults ?? [] };
  };
  const planAgain = async (results: Pick<RetentionRequest, 'inspected' | 'repositoryResults'>) =>
    plan({ ...(await refreshRequest(ctx, request, reads)), ...results });

  const usual = await plan(request);
  if (firstVault !== undefined) return usual;

  const inspected = await inspect?.(usual);
  const needsReader = inspected !== undefined || dependsOnRepositoryRead(usual);
  const reader = needsReader ? openRepositoryReader(ctx, config, vault, node) : undefined;
  const { bytes = 0 } = (await reader?.list()) ?? {};
  if (reader === undefined || bytes > maxReadBytes) return inspected === undefined ? usual : planAgain({ inspected });

  // While tests fail, nothing expires however often `serve` reads. Without a read-back, only this read frees backups.
  const mayWait = maxReadBytes < Infinity && config.readBack?.perDay !== 0 && usual.sets.every(({ keep }) => keep);
  if (mayWait && bytes > (await readBudgetLeft(ctx, config, node))) return usual;

  const { results, failure } = await reader.read();
  if (failure !== undefined) logWarning(ctx, `${node}: not read: ${failure.message}. ${failure.remedy}`);
  return planAgain({ inspected, repositoryResults: [...results, { kind: 'bytes-read-back', bytes }] });
}

/** A read may take hours, and a backup that has finished meanwhile would seem to have lost its snapshots. */
async function refreshRequest(
  { clock }: PruneContext,
  request: RetentionRequest,
  { janitors: { snapshots, volumes } }: Reads,
): Promise<RetentionRequest> {
  return {
    ...request,
    now: clock.now(),
    ...(snapshots && { snapshots: await snapshots.list(request.node) }),
    ...(volumes && { volumes: await volumes.list(request.node) }),
  };
}
