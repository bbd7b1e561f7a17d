import { isCalledCommand } from '#core/restore/deployments.ts';
import { PROVEN_BACKUP } from '#core/restore/notes/databases.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { getTargetForm } from '#core/restore/targets.ts';
import { runDetached } from '#io/process/command.ts';
import type { Context } from '../../shared/context.ts';
import { applyRestore } from '../apply/apply.ts';
import { prepareSetJob } from '../apply/set-job.ts';
import type { Run } from '../contracts/recovery.ts';
import type { ApplyRequest, SetJob } from '../contracts/target.ts';
import { runDeploymentCall } from '../deployment/calls.ts';
import { assertNoForeignDatabases, RESTORE_KINDS, replaceClaims } from '../kinds/kinds.ts';
import { LOCKED_OUT } from '../shared/errors.ts';
import type { FenceConfirmation } from '../shared/fence-statement.ts';
import { rememberSetAside } from '../shared/fresh-identity.ts';
import { openArtifactStart } from '../shared/open-artifact.ts';
import { assertNotTooOld, verifyPlannedSet } from '../shared/planned-set.ts';
import { LOW_DISK } from '../shared/room.ts';
import { StepFailed } from '../shared/run-errors.ts';
import { assertSameDatabase } from '../shared/server-address.ts';
import { assertNoChangesSincePlan } from '../survey/changes.ts';
import { takeClosingBackup } from './closing-backup.ts';

export interface ActionOptions
  extends Pick<ApplyRequest, 'identity' | 'jobs' | 'classes' | 'openProgress' | 'maySetAside'> {
  /** The hazards that the user has accepted. */
  readonly accept?: readonly string[] | undefined;
  readonly timeoutSeconds: number;
  readonly reloadContext: () => Promise<Context>;
}

/** The actions that change a live node. */
export function createRun(ctx: Context, options: ActionOptions, fenced: FenceConfirmation, notes: RunNotes): Run {
  const { identity, jobs, classes, openProgress, timeoutSeconds } = options;
  const maySetAside = rememberSetAside(options.maySetAside, notes);
  const acceptsLockout = options.accept?.includes(LOCKED_OUT);
  const acceptsLowDisk = options.accept?.includes(LOW_DISK);
  const request = {
    identity,
    jobs,
    classes,
    fenced,
    maySetAside,
    acceptsLockout,
    acceptsLowDisk,
    ...(openProgress && { openProgress }),
  };
  const prepareJob = (plan: RestorePlan, planFile: string) => prepareSetJob(ctx, plan, { ...request, plan, planFile });
  return {
    ctx,
    identity,
    notes,
    fenced,
    maySetAside,
    verify: async (plan, file) => verifyJob(await prepareJob(plan, file)),
    replaceClaims: async (plan, file) => {
      const job = await prepareJob(plan, file);
      await replaceClaims(job);
    },
    apply: async (plan, planFile, chain) => {
      const onProven = 'set' in plan ? () => notes.set(PROVEN_BACKUP, plan.set, true) : undefined;
      const result = await applyRestore(ctx, { ...request, plan, planFile, onProven, ...(chain && { chain }) });
      for (const kind of RESTORE_KINDS) kind.reportResult?.(result, { ctx, identity, notes });
      return result;
    },
    execute: async (commands, step) => {
      for (const command of commands) {
        if (isCalledCommand(command)) {
          await runDeploymentCall(ctx, command, step);
          continue;
        }
        const { run } = command;
        const failure = await runDetached(
          ['sh', '-c', run],
          timeoutSeconds,
          { cwd: ctx.path('.'), env: ctx.childEnv },
          ctx.signal,
        );
        if (failure !== undefined) throw new StepFailed(run, failure, step);
      }
    },
    backUp: async (node) => takeClosingBackup(await options.reloadContext(), node),
  };
}

async function verifyJob(job: SetJob): Promise<void> {
  const { ctx, plan, prepared, options } = job;
  const set = await verifyPlannedSet(plan, options);
  await assertNoChangesSincePlan(ctx, plan, prepared);
  await assertNoForeignDatabases(job.plan, set, job.options);
  assertNotTooOld(plan, set, options.clock.now());
  for (const { component, artifact, target } of plan.components) {
    if ('server' in target) assertSameDatabase(component, target, options.source(component));
    if (!getTargetForm(target).needsKey) continue;
    // The first chunk shows whether the key opens it.
    const chunks = openArtifactStart(options, artifact)[Symbol.asyncIterator]();
    await chunks.next();
    await chunks.return?.();
  }
  await options.assertNoFork?.();
}
