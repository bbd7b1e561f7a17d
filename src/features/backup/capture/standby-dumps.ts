import { toInstant } from '#core/names.ts';
import { StandbyConflict, StandbyLagging, type StandbyNotes, StandbyUnusable } from '#core/replication/dump-standby.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { type Connection, formatHosts, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { toReasonNote } from '#io/postgres/dumps/dump.ts';
import {
  DatabaseNotReadable,
  DatabaseUnavailable,
  DumpCutShort,
  LoginRefused,
  PasswordUnavailable,
  PostgresToolFailed,
  ServerNotVerified,
  TableLocked,
  ToolOlderThanServer,
  WrongPassword,
} from '#io/postgres/errors.ts';
import { STANDBY_CONFLICT_REMEDY } from '#io/postgres/failures.ts';
import { countRecoveryConflicts, hasNewConflict } from '#io/postgres/replication/standby-probes.ts';
import { openStandbySession } from '#io/postgres/replication/standby-snapshot.ts';
import { NoPostgresTools } from '#io/postgres/tool-folder.ts';
import type { DumpSession, SnapshotPorts } from './dump-session.ts';

/** A component's `dumpFrom`. */
export interface DumpStandby {
  readonly isRequired: boolean;
  /** Why this dump cannot come from any standby. */
  readonly obstacle?: StandbyUnusable | undefined;
  /** Default: five minutes. */
  readonly waitSeconds?: number;
  /** Reads the standby's secrets. Rejects with `StandbyUnusable`. */
  resolve(): Promise<Connection>;
}

/** How a dump uses a standby. */
export interface StandbyUse {
  readonly openSession: () => Promise<DumpSession>;
  /** Rejects with `StandbyUnusable` if the standby has cancelled the dump. */
  readonly assertNotCancelled: () => Promise<void>;
}

/** Without `standby`, takes the dump from the primary. */
export type TakeDump = (standby?: StandbyUse) => Promise<Captured>;

/** Errors of a running dump that the primary, with its own address and programs, may not have. */
const SERVER_ERRORS = [
  StandbyConflict,
  DatabaseUnavailable,
  DatabaseNotReadable,
  DumpCutShort,
  PostgresToolFailed,
  TableLocked,
  LoginRefused,
  WrongPassword,
  PasswordUnavailable,
  ServerNotVerified,
  NoPostgresTools,
  ToolOlderThanServer,
] as const;

/** `why` is one of `SHARED_MOMENTS`. */
export const createSharedMomentError = (why: string): StandbyUnusable =>
  new StandbyUnusable(`the standby is of no use: ${why}`, 'Remove `dumpFrom` from this component.');

function createRequiredError(component: string, cause: StandbyUnusable): Error {
  const Failure = cause instanceof StandbyLagging ? StandbyLagging : StandbyUnusable;
  return new Failure(
    `${component} must be dumped from its standby, but ${cause.message}`,
    `${cause.remedy} Without \`required: true\`, the dump would come from the primary.`,
    { cause },
  );
}

/** Dumps from the standby. If that fails, dumps from the primary and notes why, or rejects with `StandbyUnusable`. */
export async function dumpPreferringStandby(
  { component, primary, standby }: { component: string; primary: PostgresSource; standby: DumpStandby },
  takeDump: TakeDump,
  ports: SnapshotPorts,
): Promise<Captured> {
  let failure: StandbyUnusable;
  try {
    return await dumpFromStandby(primary, standby, takeDump, ports);
  } catch (error) {
    ports.signal.throwIfAborted();
    if (!(error instanceof StandbyUnusable)) throw error;
    failure = error;
  }

  if (standby.isRequired) throw createRequiredError(component, failure);
  ports.progress({ bytes: 0, message: `using the primary: ${failure.message}` });

  const captured = await takeDump();
  const notes: StandbyNotes = { standbyUnused: `${toReasonNote(failure.message)}. ${failure.remedy}` };
  return { ...captured, notes: { ...captured.notes, ...notes } };
}

async function dumpFromStandby(
  primary: PostgresSource,
  standby: DumpStandby,
  takeDump: TakeDump,
  ports: SnapshotPorts,
): Promise<Captured> {
  if (standby.obstacle !== undefined) throw standby.obstacle;
  const connection = await standby.resolve();

  // While a session is being opened, an error other than `StandbyUnusable` is the primary's.
  let opened: StandbyState | undefined;
  const openSession = async (): Promise<DumpSession> => {
    opened = undefined;
    const session = await openStandbyDumpSession(primary, connection, standby, ports);
    opened = { connection, conflicts: undefined };

    const handOver = async () => {
      const handed = await session.handOver();
      const { connection: server } = handed.snapshot;
      opened = { connection: server, conflicts: await countRecoveryConflicts(server, { environment: ports.env }) };
      return handed;
    };
    return { ...session, handOver };
  };

  const assertNotCancelled = async (): Promise<void> => {
    if (opened !== undefined && (await hasCancelled(opened, ports))) throw createCancelledError(connection);
  };

  try {
    return await takeDump({ openSession, assertNotCancelled });
  } catch (error) {
    const serverError = SERVER_ERRORS.flatMap((type) => (error instanceof type ? [error] : []))[0];
    if (opened === undefined || serverError === undefined) throw error;

    if (serverError.name === StandbyConflict.name) throw createCancelledError(connection, { cause: error });
    await assertNotCancelled();

    const message = `the standby ${formatHosts(connection)} did not finish the dump: ${serverError.message}`;
    throw new StandbyUnusable(message, serverError.remedy, { cause: error });
  }
}

function createCancelledError(standby: Connection, options?: ErrorOptions): StandbyUnusable {
  const message = `the standby ${formatHosts(standby)} cancelled the dump because of a conflict with recovery`;
  return new StandbyUnusable(message, STANDBY_CONFLICT_REMEDY, options);
}

/** A standby when its dump began. */
interface StandbyState {
  readonly connection: Connection;
  /** Its count of conflicts with recovery, if that is known. */
  readonly conflicts: number | undefined;
}

async function hasCancelled({ connection, conflicts }: StandbyState, { env, signal }: SnapshotPorts): Promise<boolean> {
  return conflicts !== undefined && !signal.aborted && hasNewConflict(connection, conflicts, { environment: env });
}

async function openStandbyDumpSession(
  primary: PostgresSource,
  standby: Connection,
  { waitSeconds }: DumpStandby,
  { clock, env, signal, progress }: SnapshotPorts,
): Promise<DumpSession> {
  const onWait = (message: string) => progress({ bytes: 0, message });
  const options = { environment: env, clock, signal, waitSeconds, onWait };
  const session = await openStandbySession(parseConnection(primary), standby, options);

  return {
    queryFacts: session.queryFacts,
    close: session.close,
    begin: session.begin,
    async handOver() {
      const snapshot = await session.exportSnapshot();
      const notes = { dumpedFrom: formatHosts(snapshot.connection) } satisfies StandbyNotes;
      return { snapshot, at: toInstant(session.getMoment()), notes };
    },
  };
}
