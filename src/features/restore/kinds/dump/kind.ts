import { DUMP } from '#core/kinds/dump.ts';
import { describeComparison } from '#core/sets/comparison.ts';
import type { RestoreKind } from '../../contracts/kind.ts';
import { listDumpComponents } from './dumps.ts';
import { dumpPlanner } from './plan.ts';
import { requireRoomAndRights } from './preconditions.ts';
import { buildSqlSteps } from './steps.ts';
import { databasesTarget } from './target.ts';
import { openDumpTest } from './test.ts';

export const dumpKind: RestoreKind = {
  target: 'database',
  plan: dumpPlanner,
  buildSteps: ({ source, plan, sets }) => ({
    preconditions: sets.some((set) => listDumpComponents(set.plan).length > 0)
      ? [requireRoomAndRights(sets, source.options?.accept)]
      : [],
    prepare: buildSqlSteps(plan, sets),
  }),
  data: databasesTarget,
  reportResult: (result, { ctx }) => {
    const hasDatabases =
      result.kind === 'databases-restored' || result.kind === 'rds-restored' || result.kind === 'volumes-restored';
    if (!hasDatabases) return;

    for (const { component, compared } of result.databases) {
      const matches = compared && describeComparison(compared);
      if (matches !== undefined) ctx.report({ type: 'progress', message: `      ${component}: ${matches}` });
    }
    if (result.kind === 'volumes-restored') return;

    const omissions = result.databases.flatMap(({ database, leftOut, lost }) => [
      ...leftOut.map(({ what, why, make }) => `${database} lacks ${what}: ${why}. A superuser adds it with: ${make}`),
      ...lost.map((setting) => `${database} lacks its setting ${setting}, which only a superuser can make`),
    ]);
    for (const message of omissions) ctx.report({ type: 'warning', message });
  },
  test: { of: DUMP, open: openDumpTest },
};
