import { PGBACKREST } from '#core/kinds/pgbackrest.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type Loss } from '#core/restore/plan-notices.ts';
import { findPgBackRestReference } from '#core/sets/pgbackrest.ts';
import { ArchiveUnusable } from '#io/postgres/wal/backrest.ts';
import type { Planning, RestoreKind } from '../../contracts/kind.ts';
import { chooseServerTargets } from '../volume/kind.ts';
import { volumesTarget } from '../volume/target.ts';
import { addMissingStanza } from './needs.ts';
import { readArchivedLog } from './plan/log.ts';
import { findPgBackRestConfig, getServerKey } from './plan/servers.ts';
import { readArchiveForCheck } from './plan/sound-archive.ts';
import { buildServerSteps } from './recovery.ts';
import { openPgBackRestTest, readRepositoryBack } from './test.ts';

/** Its steps restore a whole server, which is then checked like one from a volume snapshot. */
export const pgBackRestKind: RestoreKind = {
  target: 'volume',
  plan: {
    chooseTargets: (planning) => chooseServerTargets(planning, PGBACKREST),
    listLosses: listUnusedLog,
  },
  findLog: (node, component) => {
    const server = findPgBackRestConfig(node.components, component);
    if (server === undefined) return undefined;
    return {
      key: getServerKey(server),
      isOfServer: true,
      prepare: addMissingStanza,
      read: (ctx, part, time, timeline) => readArchivedLog(ctx, part, server, time, timeline),
      readEnd: async (ctx) => {
        const { to, spans } = await readArchiveForCheck(ctx, node.name, server);
        const unread = spans.at(-1)?.unread;
        if (unread !== undefined) throw new ArchiveUnusable(server.stanza, `${unread.join(', ')} cannot be read`);
        return { to, now: ctx.clock.now().getTime() };
      },
    };
  },
  buildSteps: buildServerSteps,
  data: volumesTarget,
  test: { of: PGBACKREST, open: openPgBackRestTest },
  readBack: readRepositoryBack,
};

/**
 * Says that a plan leaves out commits which pgBackRest may have. Asks no archive: the plan from a backup must work
 * when that does not answer.
 */
function listUnusedLog(plan: RestorePlan, { ctx, set, node, usesLogs }: Planning): Loss[] {
  const isArchived = (name: string) =>
    findPgBackRestConfig(node?.node.components ?? {}, name) ?? findPgBackRestReference(set.manifest.value, name);
  const archived = plan.components.map(({ component }) => component).filter(isArchived);
  if (usesLogs || archived.length === 0) return [];
  const unused = `the commits of ${archived.join(', ')} that pgBackRest has archived since the backup. To keep them, plan with ${node === undefined ? 'the config and ' : ''}\`--at latest\` instead`;
  ctx.report({ type: 'warning', message: `the plan for ${plan.node} leaves out ${unused}` });
  return [{ code: 'ARCHIVED_LOG', message: unused }];
}
