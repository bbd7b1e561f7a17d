import { hostname } from 'node:os';
import { defineError, type LedgerholdError } from '#core/errors.ts';
import { createNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import { READABLE_DATABASES } from '#core/restore/notes/run.ts';
import { sha256 } from '#io/crypto/digest.ts';

/** This runner cannot read a database in RDS. That says nothing about the database, so a person may confirm the check. */
export const DatabaseUnseen = defineError('DatabaseUnseen', 'unknown');

/** A database in RDS has stopped answering a runner that could read it. The run waits for it. */
export const DatabaseSilent = defineError('DatabaseSilent', { kind: 'external', means: 'unread' });

/** What the runner of a recovery has learned about its access to the databases in RDS. */
export interface DatabaseAccess {
  /** The databases whose positions it has read. */
  readonly readable: ReadonlySet<string>;
  /** By address: why a connection failed. Outside the VPC, every further attempt would wait for its timeout. */
  readonly unreachable: Map<string, Error>;
  /** The components that it has asked without a probe. */
  readonly askedDirectly: Set<string>;
  /** The last failure to read a database that has a probe. */
  probeFailure?: LedgerholdError;
  markReadable(database: string): void;
  /** Shares `readable` with the runner's earlier and later processes, through the notes of a run. */
  keepIn(notes: RunNotes): void;
}

/** A runner is a user on a machine, or the Lambda of the recovery workflow. */
export function getRunnerId(env: Readonly<Record<string, string | undefined>>): string {
  const runner = env['AWS_LAMBDA_FUNCTION_NAME'] ?? `${hostname()} ${env['HOME']}`;
  return sha256(Buffer.from(runner)).slice(0, 12);
}

export function createDatabaseAccess(env: Readonly<Record<string, string | undefined>>): DatabaseAccess {
  const runner = getRunnerId(env);
  const readable = new Set<string>();
  let runNotes = createNotes();
  const markReadable = (database: string): void => {
    runNotes.set(READABLE_DATABASES, runner, [...readable.add(database)]);
  };
  return {
    readable,
    unreachable: new Map(),
    askedDirectly: new Set(),
    markReadable,
    keepIn: (notes) => {
      runNotes = notes;
      for (const database of [...readable, ...(notes.get(READABLE_DATABASES, runner) ?? [])]) markReadable(database);
    },
  };
}
