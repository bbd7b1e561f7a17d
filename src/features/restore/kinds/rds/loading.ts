import { tryRead } from '#core/errors.ts';
import { describeLoading, HOW_TO_WARM, isLazilyLoaded } from '#core/restore/lazy-loading.ts';
import type { Notice, RunFindings } from '#core/restore/notices.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { PlannedSet } from '../../contracts/recovery.ts';
import { openRdsClientInPlanRegion } from './plan.ts';

/** Says, for each node of a finished recovery, how far RDS has loaded its restored databases. */
export async function listLoadingNotices(sets: readonly PlannedSet[]): Promise<RunFindings> {
  const notices: Notice[] = [];
  for (const { plan } of sets) {
    const targets = new Set(listRdsTargets(plan).map(([, target]) => target));
    const states: string[] = [];
    for (const target of targets.values().filter(({ snapshot }) => isLazilyLoaded(snapshot))) {
      const id = target.replaces?.id ?? target.beside;
      const found = await tryRead(async () => (await openRdsClientInPlanRegion(plan)).find(target));
      states.push(
        found.failure === undefined
          ? describeLoading(id, found.value)
          : `${id} can be slow until its storage is loaded, whose progress was not read (${found.failure.message})`,
      );
    }
    if (states.length === 0) continue;

    const message = `The database ${states.join(', and ')}. ${HOW_TO_WARM}`;
    notices.push({ code: 'STORAGE_LOADING', node: plan.node, message });
  }
  return { notices };
}
