import { parseConnection } from '#io/postgres/connection.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { describeClaim } from '#io/volumes/replace-claim.ts';
import { pause } from '#local/timers.ts';
import type { SetJob } from '../../contracts/target.ts';
import { FenceMissing } from '../../shared/errors.ts';
import { verifyCurrentSet } from '../../shared/planned-set.ts';
import { prepareReplacements } from './claims.ts';
import { listVolumeComponents } from './target.ts';

const POLL_SECONDS = 2;
/** Time for a person to start PostgreSQL, and for the storage to fill the volume. */
const WAIT_SECONDS = 3600;

/**
 * Replaces the plan's claims in Kubernetes with ones made from their snapshots. Checks all
 * claims before it changes one. A dry run only checks, and allows that pods still use them.
 */
export async function replaceClaims(job: SetJob): Promise<void> {
  const { ctx, plan, request, options } = job;
  const report = (message: string) => ctx.report({ type: 'progress', message });
  await verifyCurrentSet(plan, options);
  const replacements = await prepareReplacements(ctx, plan, job.prepared.node, options);
  if (request.dryRun === true)
    return replacements.forEach((each, claim) => report(`Would replace ${describeClaim(claim, each)}.`));
  if (options.fencedBy === undefined) throw new FenceMissing(plan.node);
  for (const { assertUnused } of replacements.values()) await assertUnused();
  await options.assertNoFork?.();
  await options.onBegin?.();
  for (const [claim, replacement] of replacements) {
    const old = await replacement.replace(ctx.signal);
    report(
      `Replaced ${describeClaim(claim, replacement)}.${old === undefined ? '' : ` Its old volume ${old} is kept.`}`,
    );
  }
}

export async function waitForVolumeDatabases(job: SetJob): Promise<void> {
  const { ctx, plan } = job;
  const report = (message: string) => ctx.report({ type: 'progress', message });
  for (const { component } of listVolumeComponents(plan)) {
    for (let waited = 0; waited < WAIT_SECONDS && (await isDown(job, component)); waited += POLL_SECONDS) {
      if (waited === 0) report(`Start the PostgreSQL of ${component} now, but not the node. Waiting for it.`);
      await pause(POLL_SECONDS, ctx.signal);
    }
  }
}

/** Other errors are left to the restore, which reports them. */
const isDown = ({ options }: SetJob, component: string): Promise<boolean> =>
  openSession(parseConnection(options.source(component)), options).then(
    (session) => session.close().then(() => false),
    (error: unknown) => error instanceof DatabaseUnavailable,
  );
