import { defineError } from '#core/errors.ts';
import { formatLargeCount } from '#core/sets/comparison.ts';
import { defineCaptureFailure } from '#core/sets/receipts.ts';
import { FEATURE_NOT_SUPPORTED, type SqlRejection, SYNTAX_ERROR } from './sql-state.ts';

export const WrongPassword = defineCaptureFailure('WrongPassword', { kind: 'usage', means: 'unread' });

/** A password command has failed, or no token can be signed. */
export const PasswordUnavailable = defineCaptureFailure('PasswordUnavailable', { kind: 'external', means: 'unread' });

/** The server does not allow this user or address, or needs another kind of login. */
export const LoginRefused = defineCaptureFailure('LoginRefused', { kind: 'usage', means: 'unread' });

/** The server's certificate does not match the root certificate. */
export const ServerNotVerified = defineCaptureFailure('ServerNotVerified', { kind: 'refused', means: 'unread' });

export const NoSuchDatabase = defineCaptureFailure('NoSuchDatabase', { kind: 'usage', means: 'absent' });

/** The address leads to a connection pooler. It shares connections, so our settings would affect other clients. */
export const PoolerInBetween = defineCaptureFailure('PoolerInBetween', { kind: 'refused', means: 'unread' });

/** `pg_dump` can dump servers of its own major version and older ones, but not newer ones. */
export const ToolOlderThanServer = defineCaptureFailure('ToolOlderThanServer', 'usage');

/** The server does not answer, or is starting, stopping or full. */
export const DatabaseUnavailable = defineCaptureFailure('DatabaseUnavailable', { kind: 'external', means: 'unread' });

/** Another session holds a lock for longer than we wait. */
export const TableLocked = defineCaptureFailure('TableLocked', { kind: 'external', means: 'unread' });

/** A statement of the node waited for the dump's lock, so the dump was ended. */
export const DumpGaveWay = defineCaptureFailure('DumpGaveWay', 'external');

/** A table was truncated, rewritten, replaced or dropped after the snapshot, so its dump could lack rows. */
export const TableChanged = defineCaptureFailure('TableChanged', 'external');

/** The user may log in, but may not read everything that a dump needs. */
export const DatabaseNotReadable = defineCaptureFailure('DatabaseNotReadable', { kind: 'external', means: 'unread' });

/** A program of PostgreSQL failed for an unknown reason. The message has the end of its output. */
export const PostgresToolFailed = defineCaptureFailure('PostgresToolFailed', { kind: 'external', means: 'unread' });

/** `pg_dump` succeeded, but its dump is not complete. */
export const DumpCutShort = defineCaptureFailure('DumpCutShort', 'external');

export const DumpDamaged = defineError('DumpDamaged', 'violation', (what: string, options?: ErrorOptions) => [
  `the dump is damaged: ${what}`,
  'Use another backup, and find out what damaged this one.',
  options,
]);

/** A file or folder is not a PostgreSQL dump. */
export const NotADump = defineError('NotADump', 'unknown', (what: string) => [
  `this is not a PostgreSQL dump: ${what}`,
  'Give what `pg_dump` or `pg_dumpall` wrote. Decrypt it first if it is encrypted.',
]);

/** A dump may be complete, but this software cannot read it. */
export const UnsupportedDump = defineError(
  'UnsupportedDump',
  { kind: 'unknown', means: 'absent' },
  (what: string, remedy = 'Read it with a pg_restore of the same version.') => [
    `the dump cannot be read here: ${what}`,
    remedy,
  ],
);

/** The server refuses an object that the dump's rows need. No rows were restored. */
export const ObjectRefused = defineError(
  'ObjectRefused',
  'refused',
  (what: string, rejection: SqlRejection, sql: string, usual: string) => {
    const refused = `the refused SQL is: ${sql.trim().replace(/\s+/g, ' ').slice(0, 300)}`;
    const remedy = findMissingFeatureRemedy(rejection) ?? usual;
    return [`${what} cannot be created, but rows need it: ${rejection.why}`, `${remedy}; ${refused}`];
  },
);

/** The loader has lost or repeated rows. The dump was read to its end without damage, so the backup is not at fault. */
export const RowCountDiffers = defineError(
  'RowCountDiffers',
  'unknown',
  (database: string, table: string, { dumped, accepted }: Readonly<Record<'dumped' | 'accepted', number>>) => [
    `database ${database}: table ${table} has ${formatLargeCount(dumped, 'row')} in the dump, but the server has accepted ${formatLargeCount(accepted, 'row')}`,
    'This is a bug in Ledgerhold, not damage to the backup: please report it. Run again with LEDGERHOLD_COPY_FORMAT=text and --jobs 1.',
  ],
);

/** A restore test has got all rows back, but the server refused objects that the node needs. */
export const RestoreIncomplete = defineError('RestoreIncomplete', 'violation', (refused: string) => [
  `the rows come back, but not ${refused}`,
  'Correct that in the node’s database, and back up again. `restore apply` restores this backup without it, and prints its SQL.',
]);

/** A restore test lacks something on its machine, such as an extension. */
export const RestoreUntested = defineError('RestoreUntested', 'unknown', (refused: string) => [
  `the temporary server cannot create ${refused}`,
  'Install what it lacks, or run the test on the database’s machine.',
]);

/** For errors caused by a missing server feature, which superuser permissions would not fix. */
function findMissingFeatureRemedy({ code, why }: SqlRejection): string | undefined {
  if (code === SYNTAX_ERROR) return 'Use a server of the version that the database was backed up from, or newer';
  return code === FEATURE_NOT_SUPPORTED && why.includes('lz4')
    ? 'Use a server that was built with lz4: a package of Debian, Ubuntu or postgresql.org, or from version 17 on one of `ledgerhold postgres install`'
    : undefined;
}
