import { PGBACKREST } from '../../../../core/kinds/pgbackrest.ts';
import type { RestoreKind } from '../../contracts/kind.ts';
import { chooseServerTargets } from '../volume/kind.ts';
import { volumesTarget } from '../volume/target.ts';
import { addMissingStanza } from './needs.ts';
import { readArchivedLog } from './plan/log.ts';
import { findPgBackRestConfig, getServerKey } from './plan/servers.ts';
import { readSoundArchive } from './plan/sound-archive.ts';
import { describeUnusedLog } from './plan/unused-log.ts';
import { buildServerSteps } from './recovery.ts';
import { openPgBackRestTest, readRepositoryBack } from './test.ts';

/** Its steps restore a whole server, which is then checked like one from a volume snapshot. */
export const pgBackRestKind: RestoreKind = {
  target: 'volume',
  plan: {
    chooseTargets: (planning) => chooseServerTargets(planning, PGBACKREST),
    listLosses: (plan, { ctx, set, node, usesLogs }) => {
      const unused = usesLogs ? undefined : describeUnusedLog(plan, set.manifest.value, node?.node);
      if (unused === undefined) return [];
      ctx.report({ type: 'warning', message: `the plan for ${plan.node} leaves out ${unused}` });
      return [unused];
    },
  },
  findLog: (node, component) => {
    const server = findPgBackRestConfig(node.components, component);
    if (server === undefined) return undefined;
    return {
      key: getServerKey(server),
      isOfServer: true,
      prepare: addMissingStanza,
      read: (ctx, part, time, timeline) => readArchivedLog(ctx, part, server, time, timeline),
      readEnd: async (ctx) => ({
        to: (await readSoundArchive(ctx, node.name, server)).to,
        now: ctx.clock.now().getTime(),
      }),
    };
  },
  buildSteps: buildServerSteps,
  data: volumesTarget,
  test: { of: PGBACKREST, open: openPgBackRestTest },
  readBack: readRepositoryBack,
};
