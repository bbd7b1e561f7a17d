import { runsOnAws } from '#config/from-aws.ts';
import { isChainNode } from '#config/order.ts';
import type { NodeName } from '#core/names.ts';
import { listPartsOfAnyPlan } from '#core/restore/database-plan.ts';
import type { ServiceControl } from '#core/restore/deployments.ts';
import { PAUSE_STEP, RESUME_STEP } from '#core/restore/run-record.ts';
import { byHand } from '#core/restore/steps.ts';
import { computePlanDigest } from '#vault/records/restores.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { type Context, findConfiguredContext, getCurrentName } from '../../shared/context.ts';
import { getAsOf, openWritableVault } from '../../shared/vaults.ts';
import type { KindSteps } from '../contracts/kind.ts';
import type { RunnablePlan, Step, StepSource } from '../contracts/recovery.ts';
import { findLedgerholdSystemdUnit } from '../deployment/query-deployment.ts';
import { markRestored } from '../records/adoption.ts';
import { appendSignedBackupGuardEntry, warnOnFailure } from '../records/entries.ts';

const PAUSE_WHY = 'a newer backup would make this plan outdated';

/**
 * The steps that pause backups, and that end a recovery with a new one. `restore run` pauses them by a record in the
 * vault, which holds wherever they run. A person stops the schedule instead.
 */
export async function buildBackupSteps(
  { ctx }: StepSource,
  plan: RunnablePlan,
  nodes: readonly NodeName[],
  beforeBackup?: KindSteps['beforeBackup'],
): Promise<{ readonly pause: Step; readonly resume: readonly Step[] }> {
  const configured = findConfiguredContext(ctx);
  const schedule = await describeSchedule(configured, nodes);
  const canBackUp = configured === undefined || getAsOf(configured.config.vault) === undefined;
  return {
    pause: {
      id: PAUSE_STEP,
      title: 'Pause backups',
      phase: 'stop',
      directions: schedule.stop,
      action: (run) => pauseBackups(run.ctx, plan, nodes),
    },
    resume: [
      {
        id: RESUME_STEP,
        title: 'Resume backups',
        phase: 'start',
        directions: schedule.start,
        requires: [],
        action: (run) => resumeBackups(run.ctx, plan, nodes),
      },
      // Nodes start after what they read from, and must be backed up before it.
      ...(canBackUp ? nodes.toReversed() : []).map(
        (node): Step => ({
          id: `backup-${node}`,
          title: `Back up ${getCurrentName(ctx, node)}`,
          directions: [
            byHand(`run \`${ctx.formatCommand(['backup', '--node', node])}\``, 'the next recovery starts from there'),
          ],
          action: async (run) => {
            await beforeBackup?.(run, node);
            await run.backUp(getCurrentName(ctx, node));
          },
        }),
      ),
    ],
  };
}

/** Safe to repeat. */
export async function pauseBackups(ctx: Context, plan: RunnablePlan, nodes: readonly NodeName[]): Promise<void> {
  await warnOnFailure(ctx, 'backups are not paused, so keep their schedule stopped', async () => {
    const vault = await openWritableVault(ctx.config.vault, ctx);
    const entry = { act: 'begun', plan: computePlanDigest(plan), planned: plan.createdAt } as const;
    for (const node of nodes)
      if ((await buildBackupGuardFromRestoreLog(vault, getCurrentName(ctx, node))).unfinished?.plan !== entry.plan)
        await appendSignedBackupGuardEntry({ ctx, vault }, { node, ...entry });
  });
}

async function resumeBackups(ctx: Context, plan: RunnablePlan, nodes: readonly NodeName[]): Promise<void> {
  if (getAsOf(ctx.config.vault) !== undefined) {
    const message = 'there are no backups until the config has a new vault, without `asOf`: see docs/attack.md';
    return ctx.report({ type: 'warning', message });
  }
  const vault = await openWritableVault(ctx.config.vault, ctx);
  for (const node of nodes) {
    const { unfinished } = await buildBackupGuardFromRestoreLog(vault, node);
    if (unfinished !== undefined && unfinished.lost === undefined)
      await appendSignedBackupGuardEntry({ ctx, vault }, { node, act: 'ended', plan: unfinished.plan });
    const restored = listPartsOfAnyPlan(plan);
    // What a person has restored leaves no entry in the log.
    await markRestored(
      { ctx, vault },
      getCurrentName(ctx, node),
      restored.filter((part) => part.node === node),
    );
  }
}

async function describeSchedule(ctx: Context | undefined, names: readonly string[]): Promise<ServiceControl> {
  const isOnAws =
    ctx?.config.aws !== undefined &&
    ctx.config.nodes.some(
      (node) =>
        names.includes(node.name) && (isChainNode(node) || runsOnAws(ctx.config, node) || node.fargate !== undefined),
    );
  if (isOnAws) {
    return {
      stop: [
        byHand('disable the schedule of this node with the commands in docs/runbooks/schedule-silent.md', PAUSE_WHY),
      ],
      start: [
        ...(ctx.stack === undefined
          ? [
              byHand(
                'if a database or the node has a new name or address, write it into the config, and run `npx cdk deploy --all`',
                'the stack knows only the sources that it was deployed with; in a new Region, follow docs/region-lost.md instead',
              ),
            ]
          : []),
        byHand('enable the schedule again', 'backups continue'),
      ],
    };
  }
  const unit = ctx && (await findLedgerholdSystemdUnit(ctx.childEnv));
  if (unit === undefined) {
    return {
      stop: [byHand('stop `ledgerhold serve`, wherever it runs', PAUSE_WHY)],
      start: [byHand('start `ledgerhold serve` again', 'backups continue')],
    };
  }
  return {
    stop: [{ run: `systemctl stop ${unit.service}`, why: `stop \`ledgerhold serve\`: ${PAUSE_WHY}` }],
    start: [{ run: `systemctl start ${unit.service}`, why: 'start `ledgerhold serve` again: backups continue' }],
  };
}
