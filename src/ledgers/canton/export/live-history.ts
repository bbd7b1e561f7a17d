import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import { omitArchives } from '#config/sets/archives.ts';
import type { DatabaseReader } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import { parseRestoreMark } from '#core/restore/state.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import type { Context } from '#features/shared/context.ts';
import { openRdsDatabase } from '#features/shared/databases/database-readers.ts';
import { toRdsComponent } from '#features/shared/databases/rds-database.ts';
import { DatabaseUnseen } from '#features/shared/logins/database-access.ts';
import { resolvePostgresSource } from '#features/shared/nodes.ts';
import { type PostgresSource, parseConnection, setUrlDatabase } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { groupAppsByParticipant } from '#protocols/canton/ingestion.ts';
import { toLogicalSynchronizerId } from '#protocols/canton/upgrades.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { Inquiry } from './inquiry.ts';
import { findPostgres, listParticipantNodes } from './source.ts';

type Component = Readonly<Record<'component' | 'role', string>>;

interface LiveDatabase {
  readonly node: SetNode;
  readonly role: string;
  /** Undefined in RDS. */
  readonly source: PostgresSource | undefined;
  readonly reader: DatabaseReader;
}

/**
 * Asks the databases in the config. Call it after the state was read, so that a participant that ran meanwhile is
 * seen. `ownNode` is undefined if the state may be of any node.
 */
export async function inquireInDatabases(ctx: Context, ownNode: string | undefined, inquiry: Inquiry): Promise<void> {
  const all = listParticipantNodes(ctx.config.nodes);
  // The backup of a renamed node has a name that the config lacks.
  const named = all.filter(({ name }) => name === ownNode);
  const nodes = named.length > 0 ? named : all;

  for (const node of nodes) {
    const components = Object.entries(node.components).map(([component, { role = component, reads }]) => ({
      component,
      role,
      reads,
    }));
    const check = (
      { component, role }: Component,
      inquire: (subject: string, database: LiveDatabase) => Promise<void>,
    ) => {
      const subject = `the database of ${node.name}/${component}`;
      return inquiry.check(subject, async () => inquire(subject, await openLiveDatabase(ctx, node, component, role)));
    };

    const groups = groupAppsByParticipant(components);
    for (const { participant, apps } of groups) {
      // Most apps do not name their participant, whose database may be lost.
      let isOwn = nodes.length === 1 && groups.length === 1;
      await check(participant, async (subject, database) => {
        isOwn = await inquireInParticipant(ctx, subject, database, inquiry);
      });

      for (const app of apps) {
        await check(app, async (subject, database) => {
          const reading = await requirePosition(database);
          if (reading.readsFrom === undefined ? isOwn : inquiry.concerns(reading)) inquiry.compare(subject, reading);
        });
      }
    }
  }
}

/** Finds the synchronizers whose sequencer in the config has disabled the participant. */
export async function inquireInSequencers(ctx: Context, inquiry: Inquiry): Promise<void> {
  for (const node of omitArchives(ctx.config.nodes).filter(isSetNode)) {
    for (const [component, { role = component }] of Object.entries(node.components)) {
      if (role !== 'sequencer') continue;
      await readOrElse(
        async () => noteRefusal(await requirePosition(await openLiveDatabase(ctx, node, component, role)), inquiry),
        ({ message }) => {
          const question = `whether ${node.name}/${component} refuses the participant`;
          ctx.report({ type: 'warning', message: `${question} is not checked: ${message}` });
        },
      );
    }
  }
}

function noteRefusal({ counters, members }: KnownReading, inquiry: Inquiry): void {
  const { participant, synchronizers } = inquiry.contents;
  const position = counters.find(({ name }) => name === 'position');
  const own = synchronizers.find(({ synchronizer }) => synchronizer === toLogicalSynchronizerId(position?.scope ?? ''));
  if (own === undefined || members === undefined || members.includes(participant)) return;

  // A sequencer that is behind the participant, such as one from before an upgrade, may never have known it.
  if (Number(position?.value) / 1000 >= Date.parse(own.recordTime)) inquiry.refusedBy.push(own.synchronizer);
}

export async function openLiveDatabase(
  ctx: Context,
  node: SetNode,
  component: string,
  role: string,
): Promise<LiveDatabase> {
  const postgres = findPostgres(node, component);
  if (postgres === undefined)
    return { node, role, source: undefined, reader: openRdsDatabase(ctx, toRdsComponent(node, component)) };

  const source = await resolvePostgresSource(ctx, postgres);
  return { node, role, source, reader: createDirectReader(source, getProtocol(node.protocol), ctx.childEnv) };
}

export async function requirePosition({ node, role, reader }: LiveDatabase): Promise<KnownReading> {
  const reading = getProtocol(node.protocol).positions.read(role, await reader.readPositions());
  if (reading.status === 'known') return reading;
  throw new DatabaseUnseen(reading.reason, 'Check that the config names the right database.');
}

/** Resolves to false if the database is another participant's. */
async function inquireInParticipant(
  ctx: Context,
  subject: string,
  database: LiveDatabase,
  inquiry: Inquiry,
): Promise<boolean> {
  const writers = (await database.reader.listClients()).flatMap(({ text, mayWrite }) => (mayWrite ? text : []));
  const reading = await requirePosition(database).catch((error: unknown) => {
    inquiry.writers.push(...writers);
    throw error;
  });
  if (!inquiry.concerns(reading)) return false;

  inquiry.writers.push(...writers);
  inquiry.compare(subject, reading);
  if (database.source !== undefined) await inquireInRestoreMarks(ctx, database, database.source, inquiry);
  return true;
}

/** A restore marks the databases on the server, also if it cannot write to the vault, and keeps the one that it replaces. */
async function inquireInRestoreMarks(
  ctx: Context,
  own: LiveDatabase,
  source: PostgresSource,
  inquiry: Inquiry,
): Promise<void> {
  const databases = await withDatabaseServer(source, { environment: ctx.childEnv }, (server) => server.listDatabases());
  const live = databases.find(({ name }) => name === parseConnection(source).database);

  for (const { name, comment } of databases) {
    const mark = parseRestoreMark(comment);
    const isReplaced = mark?.state === 'replaced' && mark.by === live?.oid;
    const isRestored = mark?.state === 'in-place' && name === live?.name;
    if (mark === undefined || !(isReplaced || isRestored) || Date.parse(mark.at) <= inquiry.stateTime) continue;

    inquiry.noteRestore(mark.at);
    if (!isReplaced) continue;

    const subject = `the database ${name}, which a restore has replaced,`;
    const kept = { ...source, url: setUrlDatabase(source.url, name) };
    const reader = createDirectReader(kept, getProtocol(own.node.protocol), ctx.childEnv);
    await inquiry.check(subject, async () => {
      const reading = await requirePosition({ ...own, reader });
      if (inquiry.concerns(reading)) inquiry.compare(subject, reading);
    });
  }
}
