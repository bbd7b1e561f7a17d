import { json } from 'node:stream/consumers';
import { parseConnection } from '../../../io/postgres/connection.ts';
import { DatabaseUnavailable } from '../../../io/postgres/errors.ts';
import { openSession } from '../../../io/postgres/sessions/session.ts';
import { createKubectl } from '../../../io/volumes/kubectl.ts';
import { type ClaimReplacement, prepareClaimReplacement } from '../../../io/volumes/replace-claim.ts';
import { RestoringClaim, VOLUME_CLAIM } from '../../../io/volumes/snapshot.ts';
import { pause } from '../../../local/timers.ts';
import { formatVolumeLocation } from '../../../protocols/volumes.ts';
import { listNodeVolumes } from '../../shared/node-snapshots.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openArtifactForRestore } from '../open-artifact.ts';
import { assertNotTooOld } from './age.ts';
import { assertNoNewerSet, verifyPlannedSet } from './apply-plan.ts';
import { FenceMissing, PlanOutdated } from './errors.ts';
import type { SetJob } from './targets/set-job.ts';
import { listVolumeComponents } from './volumes.ts';

const POLL_SECONDS = 2;
/** Time for a person to start PostgreSQL, and for the storage to fill the volume. */
const WAIT_SECONDS = 3600;

/**
 * Replaces the plan's claims in Kubernetes with ones made from their snapshots, and waits for their databases. Checks all
 * claims before it changes one. A dry run only checks, and allows that pods still use them.
 */
export async function replaceClaims(job: SetJob): Promise<void> {
  const { ctx, plan, request, options } = job;
  const report = (message: string) => ctx.report({ type: 'progress', message });
  const set = await verifyPlannedSet(plan, options);
  await assertNoNewerSet(plan, options);
  assertNotTooOld(plan, set, options.clock.now());
  const replacements = await prepareReplacements(job);
  if (request.dryRun === true) return replacements.forEach((_, claim) => report(`Would replace the claim ${claim}.`));
  if (options.fencedBy === undefined) throw new FenceMissing(plan.node);
  for (const { assertUnused } of replacements.values()) await assertUnused();
  await options.assertNoFork?.();
  await options.onBegin?.();
  for (const [claim, { replace }] of replacements) {
    const old = await replace(ctx.signal);
    report(`Replaced the claim ${claim}.${old === undefined ? '' : ` Its old volume ${old} is kept.`}`);
  }
  for (const { component } of listVolumeComponents(plan)) {
    for (let waited = 0; waited < WAIT_SECONDS && (await isDown(job, component)); waited += POLL_SECONDS) {
      if (waited === 0) report(`Start the PostgreSQL of ${component} now, but not the node. Waiting for it.`);
      await pause(POLL_SECONDS, ctx.signal);
    }
  }
}

/** By namespace and name: the claims that this plan has not replaced yet. */
async function prepareReplacements({ ctx, plan, prepared, options }: SetJob): Promise<Map<string, ClaimReplacement>> {
  const wanted = new Map<string, RestoringClaim>();
  for (const { artifact } of plan.components.filter((each) => each.artifact.content === VOLUME_CLAIM)) {
    const claim = RestoringClaim.parse(await json(openArtifactForRestore(options, artifact)));
    wanted.set(`${claim.metadata.namespace}/${claim.metadata.name}`, claim);
  }
  if (wanted.size === 0) throw new UsageError('the plan restores no claim', 'Leave --replace-claims out.');
  const replacements = new Map<string, ClaimReplacement>();
  for (const [name, claim] of wanted) {
    const volume = listNodeVolumes(prepared.node).find((each) => formatVolumeLocation(each) === name);
    if (volume === undefined || 'ebs' in volume)
      throw new PlanOutdated(`the config does not name the claim ${name}`, 'Name it there, or run the plan’s steps.');
    const replacement = await prepareClaimReplacement(
      claim,
      plan.createdAt,
      createKubectl(volume, ctx.childEnv, ctx.signal),
    );
    if (replacement !== undefined) replacements.set(name, replacement);
  }
  return replacements;
}

/** Other errors are left to the restore, which reports them. */
const isDown = ({ options }: SetJob, component: string): Promise<boolean> =>
  openSession(parseConnection(options.source(component)), options).then(
    (session) => session.close().then(() => false),
    (error: unknown) => error instanceof DatabaseUnavailable,
  );
