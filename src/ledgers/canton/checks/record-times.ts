import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { groupAppsByParticipant } from '#protocols/canton/ingestion.ts';
import { findResumption } from '#protocols/canton/resumption.ts';
import { findRecordTimeColumn } from '#protocols/schema/resumes.ts';

/** Makes the look-up of a recovery for each application that names the column of its record time. */
export async function checkRecordTimes(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { name, components } = prepared.node;
  const databases = openLiveDatabases(ctx, prepared);
  const all = Object.entries(components).map(([component, each]) => ({
    ...each,
    component,
    role: each.role ?? component,
  }));

  const findings: CheckFinding[] = [];
  for (const { participant, apps } of groupAppsByParticipant(all)) {
    for (const app of apps) {
      const column = findRecordTimeColumn(app);
      const own = databases.get(app.component);
      const source = databases.get(participant.component);
      if (column === undefined || own === undefined || source === undefined) continue;

      const read = await tryRead(async () => {
        const times = await own.readRecordTimes(column);
        const found = findResumption(times, await source.readUpdatesAround(times));
        return found.kind === 'unknown' ? found.why : undefined;
      });
      const why = read.failure === undefined ? read.value : read.failure.message;
      if (why === undefined) continue;

      const text = `a recovery could not give the offset at which ${name}/${app.component} resumes: ${why}`;
      findings.push(toWarnFinding('APP_OFFSET_UNKNOWN', text, read.failure?.remedy ?? 'Check its `resumes`.'));
    }
  }
  return findings;
}
