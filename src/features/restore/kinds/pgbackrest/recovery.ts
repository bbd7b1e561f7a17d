import { FIRST_STOP } from '#core/restore/clock-step.ts';
import type { Command } from '#core/restore/plan.ts';
import { buildRestoreStepsForAllServers, type LoggedServer, type ServerSteps } from '#core/restore/server-steps.ts';
import { guardSteps } from '#core/restore/steps.ts';
import { findConfiguredContext } from '#features/shared/context.ts';
import { getDatabaseRepositories } from '#features/shared/inventory/pgbackrest.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import type { KindSteps, Recovering } from '../../contracts/kind.ts';
import type { RunCondition, Step } from '../../contracts/recovery.ts';
import { requireStillDone } from '../../shared/conditions.ts';
import { listConfiguredDatabasesWithInvariants } from '../../survey/parts.ts';
import { listCollationConditions } from '../volume/collations.ts';
import { listClockStepNotices } from './clock-step.ts';
import { inspectLogEnds } from './log-end.ts';
import { listBackupServers } from './plan/backup-steps.ts';
import { findPgBackRestConfig } from './plan/servers.ts';
import { listPreparedNotices } from './prepared.ts';
import { isPromoted, type Server } from './server.ts';
import { buildLogEndSteps, buildStepsOfServer, getLogEndId } from './steps.ts';
import { listStopConditions } from './stop-check.ts';

/** The steps on servers that pgBackRest restores: first of all, before the data steps, before the nodes start, and when they run. */
export function buildServerSteps({ source, plan, nodes, down, reviewPoints }: Recovering): KindSteps {
  const ctx = findConfiguredContext(source.ctx);
  const configured = ctx === undefined ? [] : listConfiguredDatabasesWithInvariants(ctx);
  const findServer = (
    planned: Pick<LoggedServer, 'parts' | 'at' | 'recovery' | 'logEnd' | 'plannedAt'>,
    id: string | undefined,
    seq?: number,
  ): Server[] => {
    const part = configured.find((each) => each.id === id);
    const node = nodes.find(({ name }) => name === part?.node);
    const archived = part && findPgBackRestConfig(part.config.components, part.component);
    const database = part && node?.prepared?.databases.get(part.component);
    if (!part || !node || !archived || !database) return [];
    // `via` cannot reach into a container that is stopped.
    const control = (node.deployment.systemd ?? node.deployment.commands) && node.control?.postgres;
    const { plannedAt = plan.createdAt } = planned;
    return [{ ...planned, ...archived, part, source: database, seq, plannedAt, control }];
  };
  const backups = nodes.flatMap(({ name, sets, prepared }) =>
    sets.flatMap((set) =>
      listBackupServers(set.plan, set.manifest, prepared?.node).map((each) => ({
        ...each,
        id: `${name}/${each.parts[0]}`,
        node: name,
        seq: set.plan.seq,
      })),
    ),
  );
  const findCopy = ({ id, node, ...planned }: (typeof backups)[number]): Server | undefined => {
    const [component = ''] = planned.parts;
    const copy = source.testCopies?.get(component);
    const apart = { via: [], source: undefined, control: undefined, plannedAt: plan.createdAt };
    return copy && { ...planned, ...apart, part: { id, node, component }, data: copy.data, copy };
  };
  const { recoveries, servers: printed } = plan;
  const isLatest = recoveries.some(({ logEnd }) => logEnd !== undefined) || source.options?.points?.at === 'latest';
  const isStopOpen = !isLatest && source.options?.accept?.includes(FIRST_STOP) !== true;
  const servers = [
    ...backups.flatMap((each) => findCopy(each) ?? findServer(each, each.id, each.seq)),
    ...recoveries.flatMap((each) =>
      findServer(each, each.parts[0]).map((server) => ({
        ...server,
        isStopOpen,
        databases: mapSources(nodes, each.parts),
      })),
    ),
  ];
  // The volume kind covers the servers that are restored from a backup.
  const ready = listCollationConditions(
    nodes,
    recoveries.flatMap(({ parts }) => parts),
  );
  if (servers.length < backups.length + recoveries.length)
    return { ...buildManualSteps(buildRestoreStepsForAllServers(backups), printed, down), ready };
  const steps = servers.map(buildStepsOfServer);
  const points = reviewPoints(async (run) =>
    (await Promise.all(servers.map((each) => isPromoted(each, run)))).includes(true),
  );
  // Where our own backups are in the repository, the last step of the recovery takes one.
  const withoutBackups = servers.filter(
    ({ part, seq }) => seq === undefined && part.config && !getDatabaseRepositories(part.config).has(part.component),
  );
  return {
    inspect: (run) => inspectLogEnds(run, servers),
    check: steps.map(({ check }) => check),
    restored: [
      ...steps.flatMap(({ promote }) => [
        ...(promote.requires ?? []),
        requireStillDone(promote, 'the config leads to the restored PostgreSQL', [promote.id]),
      ]),
      ...servers.flatMap((each) => listStopConditions(each, getLogEndId(each))),
      ...servers.flatMap(listClockStepNotices),
      ...servers.flatMap(listPreparedNotices),
    ],
    // One command of the deployment may stop or start all of them.
    restore: [
      ...steps.map(({ stop }) => stop),
      ...points.stopped,
      ...servers.flatMap(buildLogEndSteps),
      ...guardSteps(
        down,
        (['restore', 'start'] as const).flatMap((name) => steps.map((each) => each[name])),
      ),
      ...steps.map(({ promote }) => promote),
      ...points.restored,
    ],
    archive: steps.map(({ archive }) => archive),
    ready,
    backup: withoutBackups.map((each) => buildStepsOfServer(each).backup),
  };
}

/** By part id. */
function mapSources(nodes: Recovering['nodes'], ids: readonly string[]): Map<string, PostgresSource> {
  const all = nodes.flatMap(({ name, prepared }) =>
    [...(prepared?.databases ?? [])].map(([component, source]) => [`${name}/${component}`, source] as const),
  );
  return new Map(all.filter(([id]) => ids.includes(id)));
}

/** For servers that the config does not have. */
function buildManualSteps(
  fromBackups: ServerSteps,
  fromLogs: ServerSteps | undefined,
  down: readonly RunCondition[],
): KindSteps {
  const toSteps = (
    id: string,
    title: string,
    phase: NonNullable<Step['phase']>,
    directions: readonly Command[] = [],
  ): Step[] => (directions.length === 0 ? [] : [{ id, title, phase, directions, action: 'person', requires: [] }]);
  return {
    restore: guardSteps(down, [
      ...toSteps('servers', 'Restore each server into a new folder', 'stop', fromBackups.restore),
      ...toSteps('logs', 'Restore each server into a new folder, with its log', 'restore', fromLogs?.restore),
    ]),
    archive: [
      ...toSteps('archive', 'Let the servers archive again', 'start', fromBackups.archive),
      ...toSteps('archive-logs', 'Let the servers archive again', 'archive', fromLogs?.archive),
    ],
    backup: toSteps('base-backups', 'Make new base backups', 'backup', fromLogs?.backup),
  };
}
