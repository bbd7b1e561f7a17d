import { type DatabaseReader, type DatabaseUsers, type Ingestion } from '#core/aws/probe.ts';
import { type OrUnread, readOrElse } from '#core/errors.ts';
import { findSetOf, type RecoveredNode } from '#features/restore/deployment/node.ts';
import { isUnread, retryUnread } from '#features/restore/shared/unread.ts';
import type { Context } from '#features/shared/context.ts';
import { openDatabase } from '#features/shared/databases/database-readers.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { groupAppsByParticipant } from '#protocols/canton/ingestion.ts';
import type { Resumes } from '#protocols/schema/resumes.ts';
import type { ReadingResult } from '#protocols/shared/tables.ts';

/** A database of a recovered node. Unlike the node's `parts`, it may also have survived. */
export interface NodeDatabase {
  readonly component: string;
  readonly role: string;
  readonly reads?: string | undefined;
  readonly resumes?: Resumes | undefined;
  readonly hasLogin: boolean;
  /** It has a `postgres` address. The login of a database in RDS only reads. */
  readonly mayWrite: boolean;
}

export interface ParticipantApps {
  readonly participant: NodeDatabase;
  readonly apps: readonly NodeDatabase[];
}

export function listParticipantApps({ config, parts }: RecoveredNode): ParticipantApps[] {
  if (config === undefined)
    return groupAppsByParticipant(parts.map((part) => ({ ...part, hasLogin: false, mayWrite: false })));

  const databases = Object.entries(config.components).map(([component, { role = component, reads, ...source }]) => ({
    component,
    role,
    reads,
    resumes: source.resumes,
    hasLogin: (source.postgres ?? source.positions) !== undefined,
    mayWrite: source.postgres !== undefined,
  }));
  return groupAppsByParticipant(databases);
}

export const restoresParticipant = ({ parts }: RecoveredNode): boolean =>
  parts.some(({ role }) => role === 'participant');

/** Undefined if the database has no login, or is out of reach. Rejects if it refuses the login. */
async function askDatabase<T>(
  ctx: Context,
  node: RecoveredNode,
  { component, hasLogin }: NodeDatabase,
  ask: (reader: DatabaseReader) => Promise<T>,
): Promise<OrUnread<T>> {
  const { prepared } = node;
  if (prepared === undefined || !hasLogin) return undefined;

  const open = () => openDatabase(ctx, prepared, component, findSetOf(node, component)?.plan);
  return readOrElse(
    () => retryUnread(ctx, () => ask(open())),
    (failure) => {
      // A login may lack a table's grant. Each caller says that it cannot tell.
      if (isUnread(failure) && !(failure instanceof DatabaseNotReadable)) throw failure;
      return undefined;
    },
  );
}

export const readPosition = (
  ctx: Context,
  node: RecoveredNode,
  database: NodeDatabase,
): Promise<ReadingResult | undefined> =>
  askDatabase(ctx, node, database, async (reader) =>
    node.protocol.positions.read(database.role, await reader.readPositions()),
  );

export const readIngestion = (
  ctx: Context,
  node: RecoveredNode,
  database: NodeDatabase,
): Promise<Ingestion | undefined> => askDatabase(ctx, node, database, (reader) => reader.readIngestion());

export const readUsers = (
  ctx: Context,
  node: RecoveredNode,
  database: NodeDatabase,
): Promise<DatabaseUsers | undefined> => askDatabase(ctx, node, database, (reader) => reader.readUsers());

/** Whether the app's database answers, but has no table with an offset that we know. */
export const hasNoOffset = (reading: ReadingResult | undefined): boolean =>
  reading?.status === 'known' && reading.orderOnly === true;
