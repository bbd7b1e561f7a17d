import { type CheckFinding, toUnreadFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { hasLogin, hasNode } from '#features/checks/conditions.ts';
import type { LedgerCheck } from '#features/checks/ledger.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { formatSetSchedule, listParticipants } from '#protocols/canton/ingestion.ts';
import { type NodeSuspension, openSuspensions } from '#vault/sets/suspensions.ts';
import { hasApp } from './apps.ts';

/** Warns of a participant whose pruning a recovery has suspended, until it has a schedule again. */
export const pruningCheck: LedgerCheck = {
  appliesTo: hasNode((node) => hasLogin(node) && hasApp(node)),
  async run(ctx) {
    const findSuspension = openSuspensions(ctx.vault);
    const participants = ctx.setNodes.flatMap((node) =>
      listParticipants(node.components).map((component) => ({ node: node.name, component })),
    );

    const findings = await mapConcurrent(participants, async ({ node, component }) => {
      const suspension = await findSuspension(node, component);
      if (suspension === undefined || suspension.endedAt !== undefined) return [];

      const read = await tryRead(() => hasSchedule(ctx, suspension));
      if (read.failure !== undefined)
        return [
          toSuspendedFinding(suspension),
          toUnreadFinding(`the pruning schedule of ${node}/${component}`, read.failure),
        ];
      return read.value ? [] : [toSuspendedFinding(suspension)];
    });
    return findings.flat();
  },
};

/** False also if the database does not answer, or running nodes are not checked: then the vault's records decide. */
async function hasSchedule(ctx: CheckContext, { node, component }: NodeSuspension): Promise<boolean> {
  const config = ctx.setNodes.find(({ name }) => name === node);
  const isAnswering = (await ctx.readLivePositions()).has(`${node}/${component}`);
  if (config === undefined || !isAnswering) return false;

  const database = openLiveDatabases(ctx, await ctx.prepareNode(config)).get(component);
  return Boolean((await database?.readIngestion())?.schedule);
}

function toSuspendedFinding({ node, component, schedule, since }: NodeSuspension): CheckFinding {
  const splice = 'put participantPruningSchedule back into the validator’s settings, and restart its app';
  const resume =
    schedule === null ? splice : `run ${formatSetSchedule(schedule)} in its console. For Splice, ${splice} instead`;

  const finding = toWarnFinding(
    'PRUNING_SUSPENDED',
    `a recovery suspended the pruning of ${node}/${component} at ${since}, and no schedule was seen since, so its database keeps growing`,
    `When its apps have caught up, ${resume}. To leave pruning off, run \`ledgerhold accept-no-pruning --node ${node}\`.`,
  );
  return { ...finding, subject: node };
}
