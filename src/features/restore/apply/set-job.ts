import { createProtocolLookupWithNodeAgeLimit } from '#config/restore/restore-policy.ts';
import { listPlannedChoices } from '#core/restore/fitting-sets.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '#core/restore/plan.ts';
import { formatStatement } from '#core/restore/takeover.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import { type Context, getCurrentName } from '../../shared/context.ts';
import { openDecryption } from '../../shared/decryption.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import type { RunnablePlan } from '../contracts/recovery.ts';
import type { ApplyRequest, SetJob } from '../contracts/target.ts';
import type { ApplyOptions } from '../kinds/dump/load/restore.ts';
import { blockBackupsForNetworkRestore } from '../records/markers.ts';
import { prepareRestoredNode } from '../shared/archive.ts';
import { createFenceStatement } from '../shared/fence-statement.ts';
import { assertNoNewerSet } from '../shared/planned-set.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { describeChangesSincePlan } from '../survey/changes.ts';
import { findConflictsWithUnrestoredDatabases, NetworkWouldFork } from '../survey/other-nodes.ts';

export async function prepareSetJob(ctx: Context, plan: RestorePlan, request: ApplyRequest): Promise<SetJob> {
  assertSameNetwork(ctx, plan);
  // The node is stopped and cannot be asked for its databases' names, so they come from the plan.
  const prepared = await prepareRestoredNode(
    ctx,
    requireNamedOrOnlyNode(ctx.config, plan.node),
    getDatabaseNamesByComponent(plan),
  );
  const sources = await resolveSourcesWithSuperuserLogin(ctx, prepared);
  const decrypt = await openDecryption(ctx, request.identity);
  const vault = await openPlanVault(ctx, plan);
  const current = getCurrentName(ctx, plan.node);
  if (current !== plan.node && request.undo !== true) await assertNoNewerSet(plan, vault, current);

  const publicKeys = await ctx.readTrustedKeys();
  const guard = { ctx, vault };
  const statement = request.fenced && createFenceStatement(ctx, request.fenced);
  const options: ApplyOptions = {
    vault,
    publicKeys,
    lookupProtocol: createProtocolLookupWithNodeAgeLimit(prepared.node),
    source: (component) => requireSource(component, sources),
    environment: ctx.childEnv,
    clock: ctx.clock,
    jobs: request.jobs,
    maySetAside: request.maySetAside,
    acceptsLockout: request.acceptsLockout,
    acceptsLowDisk: request.acceptsLowDisk,
    onWarning: (message) => ctx.report({ type: 'warning', message }),
    signal: ctx.signal,
    assertNoFork: () => assertNoFork(ctx, plan, { vault, publicKeys }),
    onBegin: async () => {
      const added = await describeChangesSincePlan(ctx, plan, prepared);
      if (added !== undefined) ctx.report({ type: 'warning', message: `${added}. Add that again before it connects` });
      await blockBackupsForNetworkRestore(guard, plan, request.planFile);
    },
    ...(decrypt !== undefined && { decrypt }),
    ...(statement !== undefined && { fencedBy: formatStatement(statement) }),
  };
  return { ctx, plan, request, prepared, options, guard, statement };
}

export function assertSameNetwork({ config }: Context, { network }: RunnablePlan): void {
  if (network === config.network) return;
  const remedy = 'Name the config of that network with --config.';
  throw new UsageError(`the plan is for network ${network}, the config for ${config.network}`, remedy);
}

async function assertNoFork(
  ctx: Context,
  plan: RestorePlan,
  trust: Pick<ApplyOptions, 'vault' | 'publicKeys'>,
): Promise<void> {
  // The nodes of a network's plan are compared by `restore check`, once all of them are restored.
  if (plan.partOf !== undefined) return;
  const peerHelp = listPlannedPeerHelp([plan]);
  const conflicts = await findConflictsWithUnrestoredDatabases(ctx, listPlannedChoices(plan), trust, { peerHelp });
  const certain = conflicts.filter(({ isCertain }) => isCertain).map(({ text }) => text);
  if (certain.length > 0) throw new NetworkWouldFork(plan.node, plan.set, certain);
}

function requireSource(component: string, sources: ReadonlyMap<string, PostgresSource>): PostgresSource {
  const source = sources.get(component);
  if (source !== undefined) return source;
  throw new UsageError(`the plan restores ${component}, which is not in the config`, 'Make a new plan.');
}
