import { waitAtMost } from '../../async/time-limit.ts';
import { type Connection, formatHosts } from '../connection.ts';
import { DatabaseUnavailable } from '../errors.ts';
import type { Session } from './session-port.ts';

/** A session, and the connection that leads to the same server. */
export interface Connected {
  readonly session: Session;
  readonly connection: Connection;
}

type Connect = (connection: Connection) => Promise<Session>;

interface Host extends Connected {
  readonly isPrimary: boolean;
  /** Tells one server at two addresses from two servers. */
  readonly startedAt: string;
  /** A primary and its standbys share it. Empty, with timeline 0, if the user may not read it. */
  readonly systemId: string;
  readonly timeline: number;
}

/** How long the other hosts may take once a primary has answered. */
const GRACE_MS = 3000;
/** How long a host that took longer is not asked, so that it does not delay every connection. */
const SKIP_MS = 60_000;
const silentSince = new Map<string, number>();

/**
 * Connects to the only host, or to the primary among several. Asks all of them, because after a failover the old primary
 * may run again. Rejects with `DatabaseUnavailable` unless the hosts that answer agree on one primary.
 */
export async function connectToPrimary(given: Connection, connect: Connect): Promise<Connected> {
  if (given.hosts === undefined) return { session: await connect(given), connection: given };
  const all = given.hosts.map((server) => ({ ...given, ...server, hosts: undefined }));
  const responsive = all.filter(
    (each) => performance.now() - (silentSince.get(formatHosts(each)) ?? -Infinity) > SKIP_MS,
  );
  const answers = await askHosts(responsive, connect);
  const skipped = all.filter((each) => !responsive.includes(each));
  if (!answers.some(isPrimary)) answers.push(...(await askHosts(skipped, connect)));
  const hosts = answers.filter((answer): answer is Host => 'session' in answer);
  const primary = hosts.find(isPrimary);
  const rival = primary && hosts.find((host) => contradicts(host, primary));
  const chosen = rival === undefined ? primary : undefined;
  await Promise.all(hosts.filter((host) => host !== chosen).map(({ session }) => session.close()));
  if (chosen !== undefined) return chosen;
  if (primary === undefined || rival === undefined) throw createNoPrimaryError(given, answers);
  throw new DatabaseUnavailable(
    `database ${given.database}: its hosts disagree after a failover: ${describeHost(primary)}, and ${describeHost(rival)}`,
    'Find out which server the node uses: normally the one with the higher timeline. Stop the other, or remove it from the URL.',
  );
}

const isPrimary = (answer: Host | Error): boolean => 'session' in answer && answer.isPrimary;

/** Whether a server of the same cluster accepts writes too, or follows a newer primary. */
function contradicts(host: Host, primary: Host): boolean {
  if (host.systemId !== primary.systemId) return false;
  return host.isPrimary ? host.startedAt !== primary.startedAt : host.timeline > primary.timeline;
}

/** Asks all hosts at once. The answers are in the order of the hosts. */
async function askHosts(connections: readonly Connection[], connect: Connect): Promise<(Host | Error)[]> {
  const found = Promise.withResolvers<void>();
  const asked = connections.map(async (connection) => {
    const pending = askHost(connection, connect);
    void pending.then((answer) => isPrimary(answer) && found.resolve());
    const answer = await Promise.race([pending, found.promise.then(() => waitAtMost(pending, GRACE_MS))]);
    if (answer !== undefined) {
      silentSince.delete(formatHosts(connection));
      return [answer];
    }
    silentSince.set(formatHosts(connection), performance.now());
    void pending.then(async (late) => 'session' in late && (await late.session.close()));
    return [];
  });
  return (await Promise.all(asked)).flat();
}

const STATE = `SELECT pg_is_in_recovery(), extract(epoch FROM pg_postmaster_start_time()),
  bool_and(has_function_privilege('pg_control_' || name || '()', 'EXECUTE')) FROM unnest('{system,checkpoint,recovery}'::text[]) name`;
/** Until the first checkpoint after a promotion, only the recovery's end has the new timeline. */
const HISTORY = `SELECT system_identifier, greatest(timeline_id, min_recovery_end_timeline)
  FROM pg_control_system(), pg_control_checkpoint(), pg_control_recovery()`;

/** Never rejects. */
async function askHost(connection: Connection, connect: Connect): Promise<Host | Error> {
  let session: Session | undefined;
  try {
    session = await connect(connection);
    const [[isStandby, startedAt, mayRead] = []] = await session.queryRows(STATE);
    const [[systemId, timeline] = []] = mayRead === 't' ? await session.queryRows(HISTORY) : [];
    const history = { systemId: systemId ?? '', timeline: Number(timeline ?? 0) };
    return { session, connection, isPrimary: isStandby === 'f', startedAt: startedAt ?? '', ...history };
  } catch (error) {
    await session?.close();
    return error as Error;
  }
}

function describeHost({ connection, isPrimary: isWritable, timeline }: Host): string {
  return `${formatHosts(connection)} is a ${isWritable ? 'primary' : 'standby'}${timeline > 0 ? ` on timeline ${timeline}` : ''}`;
}

function createNoPrimaryError({ database }: Connection, answers: readonly (Host | Error)[]): Error {
  const reasons = answers.map((answer) => ('session' in answer ? describeHost(answer) : answer.message));
  return (
    answers.find((answer): answer is Error => !('session' in answer || answer instanceof DatabaseUnavailable)) ??
    new DatabaseUnavailable(
      `database ${database}: none of its hosts answers as the primary: ${reasons.join('; ')}`,
      'If a failover is under way, run again when it has ended. Otherwise start the primary, or add it to the URL.',
    )
  );
}
