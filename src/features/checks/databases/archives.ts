import type { SetNode } from '#config/nodes.ts';
import {
  assignNodes,
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { STALE_SECONDS } from '#core/evidence/queries.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { formatRecoverySettingResetArgs } from '#core/restore/server-steps.ts';
import { formatRepository } from '#core/sets/pgbackrest.ts';
import { getLocation } from '#core/sets/volumes.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { Archive } from '#io/postgres/wal/archive.ts';
import { readArchiver, type WalArchiverStatus } from '#io/postgres/wal/archiver.ts';
import { readArchiveWaitSeconds } from '#io/postgres/wal/backlog.ts';
import { ArchiveLost, createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import { listBackups, type Repository } from '#io/postgres/wal/repository.ts';
import { findRepositoryRisks, MAX_RETENTION } from '#io/postgres/wal/risks.ts';
import { parseTimelineId } from '#io/postgres/wal/timelines.ts';
import {
  type ArchivedServer,
  findPgBackRestConfig,
  getServerKey,
} from '../../restore/kinds/pgbackrest/plan/servers.ts';
import { readArchiveForCheck } from '../../restore/kinds/pgbackrest/plan/sound-archive.ts';
import { loadEvidence } from '../../shared/evidence/repository-reads.ts';
import { formatSeconds } from '../../shared/format.ts';
import { type ConfiguredRepository, getDatabaseRepositories, listArchives } from '../../shared/inventory/pgbackrest.ts';
import type { Check, CheckContext } from '../check.ts';

/** Checks that pgBackRest has a complete and current archive of every server for which the config names one. */
export const archivesCheck: Check = {
  id: 'archives',
  title: 'archived logs',
  otherAlarms: ['ARCHIVE_STALLED'],
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    const seen = new Set<string>();
    for (const { node, databases } of ctx.nodes) {
      for (const [component, source] of databases) {
        const server = findPgBackRestConfig(node.components, component);
        if (server === undefined || seen.has(getServerKey(server))) continue;
        seen.add(getServerKey(server));
        const id = `${node.name}/${component}`;
        const own = getDatabaseRepositories(node).get(component);
        const ofLog = await catchErrorAsFinding(() => checkArchive(ctx, id, server, source, own));
        const checkData = () => (own ? checkRepository(ctx, id, own) : checkWasRead(ctx, node, id, server));
        findings.push(...assignNodes([node.name], [...ofLog, ...(await catchErrorAsFinding(checkData))]));
      }
    }
    return findings;
  },
};

async function checkArchive(
  ctx: CheckContext,
  id: string,
  server: ArchivedServer,
  source: PostgresSource,
  ownRepository: Repository | undefined,
): Promise<CheckFinding[]> {
  const environment = ctx.childEnv;
  const archiver = await queryWalArchiverStatus(source, environment);
  // Before the repository is asked, which may hang for the same reason.
  const stall = findArchiverStall(id, server.stanza, archiver, ctx.clock.now());
  if (stall !== undefined && (stall.waits !== undefined || !archiver.isFailing)) return [stall];
  const versionProblem = explainIfPgBackRestTooOld(
    await createPgBackRestClient(server, environment).readVersion(),
    archiver.major,
  );
  if (versionProblem !== undefined)
    return [
      toFailFinding(
        'PGBACKREST_TOO_OLD',
        `${id}: ${versionProblem}`,
        'Install a newer one on the server and here, such as from apt.postgresql.org.',
      ),
    ];
  const archiveProblems = await catchErrorAsFinding(async () => {
    try {
      const archive = await readArchiveForCheck(ctx, id.split('/')[0] ?? '', server);
      return evaluateArchive(id, server.stanza, { archive, archiver, now: ctx.clock.now().getTime() });
    } catch (error) {
      if (error instanceof ArchiveLost)
        return [toFailFinding('ARCHIVE_UNREADABLE', `${id}: ${error.message}`, error.remedy)];
      if (ownRepository && (await listBackups(ownRepository, { environment })).length === 0)
        return [
          toWarnFinding(
            'BASE_BACKUP_MISSING',
            `${id}: pgBackRest has no backup yet`,
            `Run \`ledgerhold backup --node ${id.split('/')[0]}\`.`,
          ),
        ];
      throw error;
    }
  });
  // The repository may know why the command fails, as after an upgrade of PostgreSQL.
  const causes = stall && [stall, ...archiveProblems.filter(({ level }) => level === 'fail')];
  return [...(causes ?? archiveProblems), ...checkLeftoverRecoveryTarget(id, archiver)];
}

/** The node's answer is about our own backups, and says nothing about base backups that others take. */
async function checkWasRead(ctx: CheckContext, node: SetNode, id: string, { stanza }: ArchivedServer) {
  const { verified, repositoryDamage } = await loadEvidence(ctx, node.name);
  const archive = listArchives(node).find((each) => each.stanza === stanza);
  const last = verified?.find(({ repository }) => archive && repository === formatRepository(archive));
  const damaged = repositoryDamage?.findLast((each) => getLocation(each) === last?.repository);
  const verify = 'Run `ledgerhold verify --all`';
  if (damaged !== undefined)
    return [
      toWarnFinding(
        'ARCHIVE_DAMAGED',
        `${id}: ${damaged} is damaged`,
        `${verify} once you have put it back, or expired it.`,
      ),
    ];
  if (last?.unread === 0 && getAgeSeconds(last.at, ctx.clock.now()) <= STALE_SECONDS.read) return [];
  const text = `${id}: the base backups and the log in stanza ${stanza} were not read in the last week`;
  return [toWarnFinding('ARCHIVE_UNREAD', text, archive ? `${verify}.` : 'Give each server its own stanza name.')];
}

async function checkRepository(
  ctx: CheckContext,
  id: string,
  repository: ConfiguredRepository,
): Promise<CheckFinding[]> {
  const { sharedPath, retention } = await findRepositoryRisks(repository, {
    environment: ctx.childEnv,
    signal: ctx.signal,
  });
  const repo = `repo${repository.repo}`;
  const findings: CheckFinding[] = [];
  if (sharedPath !== undefined) {
    const text = `${id}: pgBackRest’s repository ${sharedPath} is on the same disk as the database, and would be lost with it`;
    findings.push(
      toWarnFinding(
        'ARCHIVE_ON_DATABASE_DISK',
        text,
        `No vault has this data. Move ${repo} to another machine or to a bucket.`,
      ),
    );
  }
  if (retention !== undefined) {
    const text = `${id}: with ${repo}-retention-full=${retention}, pgBackRest’s own expiry deletes backups that are kept or pinned here`;
    findings.push(
      toWarnFinding(
        'ARCHIVE_EXPIRES_BACKUPS',
        text,
        `Set it to ${MAX_RETENTION}, and limit the log with ${repo}-retention-archive.`,
      ),
    );
  }
  return findings;
}

function checkLeftoverRecoveryTarget(id: string, { recoveryTarget }: WalArchiverStatus): CheckFinding[] {
  if (recoveryTarget === undefined) return [];
  return [
    toWarnFinding(
      'RECOVERY_TARGET_LEFT',
      `${id}: a restore has left ${recoveryTarget} in PostgreSQL’s settings: a standby that is made from it promotes itself`,
      `On the server, as PostgreSQL’s user, run \`psql ${formatRecoverySettingResetArgs([recoveryTarget])}\`, and restart PostgreSQL.`,
    ),
  ];
}

async function queryWalArchiverStatus(
  source: PostgresSource,
  environment: NodeJS.ProcessEnv,
): Promise<ArchiverProgress> {
  await using session = await openSession(parseConnection(source), { environment });
  return { ...(await readArchiver(session)), waitSeconds: await readArchiveWaitSeconds(session) };
}

/** `waitSeconds`: for how long the oldest finished log file has waited. */
type ArchiverProgress = WalArchiverStatus & { readonly waitSeconds: number | undefined };

/** An idle server has no file that waits. A short failure, as when the repository restarts, pages nobody. */
export function findArchiverStall(
  id: string,
  stanza: string,
  { isOn, isFailing, waitSeconds }: ArchiverProgress,
  now: Date,
): CheckFinding | undefined {
  if (!isOn) return undefined;
  const remedy = `Run \`pgbackrest --stanza=${stanza} check\` on the server.`;
  const secondsLeft = waitSeconds === undefined ? 0 : MAX_LAG_SECONDS - waitSeconds;
  if (isFailing) {
    const finding = toFailFinding(
      'ARCHIVE_COMMAND_FAILS',
      `${id}: PostgreSQL cannot archive its log: archive_command fails`,
      remedy,
    );
    const until = new Date(now.getTime() + secondsLeft * 1000).toISOString();
    return secondsLeft > 0 ? { ...finding, waits: { until, for: 'PostgreSQL’s next attempts' } } : finding;
  }
  if (waitSeconds === undefined || secondsLeft > 0) return undefined;
  const text = `${id}: archive_command hangs or does not keep up: a log file has waited for ${formatSeconds(waitSeconds)}`;
  return { ...toWarnFinding('ARCHIVE_COMMAND_STALLED', text, remedy), alarm: 'ARCHIVE_STALLED' };
}

/** The oldest pgBackRest that supports each major version of PostgreSQL. Source: pgBackRest's release notes. */
const MIN_PGBACKREST_VERSIONS: ReadonlyMap<number, string> = new Map([
  [15, '2.39'],
  [16, '2.46'],
  [17, '2.53.1'],
  [18, '2.55.0'],
]);

/** Explains why this pgBackRest is too old for that PostgreSQL. Undefined if it is not known to be too old. */
export function explainIfPgBackRestTooOld(version: string, postgresMajor: number): string | undefined {
  const needed = MIN_PGBACKREST_VERSIONS.get(postgresMajor);
  if (needed === undefined || `${version}.0`.localeCompare(needed, 'en', { numeric: true }) >= 0) return undefined;
  return `pgBackRest ${version} is too old for PostgreSQL ${postgresMajor}, which needs ${needed}`;
}

/** Above this lag, a restore from the archive loses more data than an operator expects. */
const MAX_LAG_SECONDS = 900;

interface ArchiveState {
  readonly archive: Omit<
    Archive,
    | 'planRecovery'
    | 'planLastStop'
    | 'findLaterCommitInBackup'
    | 'hasSteppedBackOver'
    | 'listRivals'
    | 'listTimelines'
    | 'completeUntil'
  >;
  readonly archiver: WalArchiverStatus;
  readonly now: number;
}

export function evaluateArchive(id: string, stanza: string, { archive, archiver, now }: ArchiveState): CheckFinding[] {
  if (!archiver.isOn)
    return [
      toFailFinding(
        'ARCHIVING_OFF',
        `${id}: PostgreSQL archives no log: archive_mode is off`,
        'Set archive_mode = on, and restart PostgreSQL.',
      ),
    ];
  if (archive.major !== archiver.major) {
    const text = `${id}: the archive is of PostgreSQL ${archive.major}, but the server is ${archiver.major}`;
    return [
      toFailFinding(
        'ARCHIVE_OF_OTHER_VERSION',
        text,
        `Run \`pgbackrest --stanza=${stanza} stanza-upgrade\`, then a full backup.`,
      ),
    ];
  }
  const backup = `\`pgbackrest --stanza=${stanza} --type=full backup\``;
  const unread = archive.spans.at(-1)?.unread;
  if (unread !== undefined)
    return [
      toFailFinding(
        'ARCHIVE_UNREADABLE',
        `${id}: the end of its archived log is damaged, or of an unknown kind: ${unread.join(', ')}`,
        `Make a base backup now: ${backup}. Then run \`pgbackrest --stanza=${stanza} verify\`.`,
      ),
    ];
  const broken = findArchiveContinuityProblem(archive, archiver);
  const findings = [
    broken === undefined
      ? checkArchiveLag(id, Math.max(0, Math.round((now - archive.to) / 1000)), archiver)
      : toFailFinding(
          'ARCHIVE_BROKEN',
          `${id}: ${broken}, so nothing after ${formatIsoSeconds(archive.to)} can be restored from it`,
          `Make a base backup now: ${backup}. Then find the cause, such as archive-push-queue-max or a second server.`,
        ),
  ];
  for (const repo of archive.unusable) {
    const remedy = `Make it reachable, or create it again: \`pgbackrest --stanza=${stanza} stanza-create\`, then a backup with its --repo.`;
    findings.push(toFailFinding('REPOSITORY_UNUSABLE', `${id}: pgBackRest cannot restore from ${repo}`, remedy));
  }
  for (const { to, missing } of archive.spans) {
    const next = Math.min(...archive.spans.filter((span) => span.to > to).map(({ from }) => from));
    if (missing === undefined || next <= to || !Number.isFinite(next)) continue;
    findings.push(
      toWarnFinding(
        'ARCHIVE_GAP',
        `${id}: its archived log has a gap at ${missing}: no time between ${formatIsoSeconds(to)} and ${formatIsoSeconds(next)} can be restored`,
        'Later times have a newer base backup. Unless retention has removed these files, find the cause.',
      ),
    );
  }
  return findings;
}

/** Explains why the archived log does not reach the server's current state. Undefined if it does. */
function findArchiveContinuityProblem(
  { spans, newest, timeline }: ArchiveState['archive'],
  { lastArchived }: WalArchiverStatus,
): string | undefined {
  const missing = spans.at(-1)?.missing;
  // WAL files are archived in parallel, so a missing one is a gap only if PostgreSQL has archived up to it.
  if (missing !== undefined && missing <= (lastArchived ?? missing)) return `its archived log has a gap at ${missing}`;
  if (lastArchived === undefined) return undefined;
  if (lastArchived > newest) return `PostgreSQL has archived ${lastArchived}, but the archive ends at ${newest}`;
  const serverTimeline = parseTimelineId(lastArchived);
  return serverTimeline === timeline
    ? undefined
    : `the server is on timeline ${serverTimeline}, but another one has archived timeline ${timeline}`;
}

function checkArchiveLag(id: string, lagSeconds: number, { timeoutSeconds }: WalArchiverStatus): CheckFinding {
  const text = `${id}: its archived log is ${formatSeconds(lagSeconds)} behind`;
  if (timeoutSeconds === 0 || timeoutSeconds > MAX_LAG_SECONDS) {
    const wait = timeoutSeconds === 0 ? 'until a log file is full' : `for up to ${formatSeconds(timeoutSeconds)}`;
    return toWarnFinding(
      'ARCHIVE_TIMEOUT_LONG',
      `${text}, and with archive_timeout = ${timeoutSeconds} commits stay only on the server ${wait}`,
      'Set archive_timeout = 60 in PostgreSQL’s settings, and reload them.',
    );
  }
  if (lagSeconds <= MAX_LAG_SECONDS) return toOkFinding(text);
  return toWarnFinding(
    'ARCHIVE_BEHIND',
    `${text}, and a restore loses that much`,
    `Unless the node is idle, find out why archive_command does not keep up with archive_timeout = ${timeoutSeconds}.`,
  );
}
