import { quoteIdentifier } from '../quote.ts';
import type { TocEntry } from './archive-toc.ts';
import { scanStatementEnd } from './sql-statement.ts';
import { unquoteIdentifier } from './table-shape.ts';

/** Splits an entry's SQL into statements. `pg_dump` starts each on a new line. */
export function splitStatements(sql: string): string[] {
  const statements: string[] = [];
  let start = 0;
  let quote = '';
  // Line by line, because a list of millions of lines would fill the memory.
  for (let at = 0; at < sql.length;) {
    const lineEnd = sql.indexOf('\n', at) + 1 || sql.length;
    const end = scanStatementEnd(sql.slice(at, lineEnd), quote);
    [at, quote] = [lineEnd, end.quote];
    if (!end.ended) continue;
    statements.push(sql.slice(start, at).trim());
    start = at;
  }
  const rest = sql.slice(start);
  return isEmptySql(rest) ? statements : [...statements, rest.trim()];
}

/** Whether the SQL has nothing to run. For objects that every database has, `pg_dump` writes only a comment. */
const isEmptySql = (sql: string): boolean => !/(?:^|\n)[^\S\n]*(?!--)\S/.test(sql);

export const formatQualifiedName = ({ schema, tag }: Pick<TocEntry, 'schema' | 'tag'>): string =>
  `${schema === '' ? '' : `${quoteIdentifier(schema)}.`}${quoteIdentifier(tag)}`;

export const isPublicSchema = ({ kind, tag }: TocEntry): boolean => kind === 'SCHEMA' && tag === 'public';

/** Whether a new database already has the entry's object. With `--schema`, `pg_dump` would create `public` again. */
export const isPresentInEmptyDatabase = (entry: TocEntry): boolean => isEmptySql(entry.sql) || isPublicSchema(entry);

/** Kinds that `ALTER TABLE` also accepts. */
const TABLE_KINDS = ['TABLE', 'VIEW', 'MATERIALIZED VIEW', 'SEQUENCE'];
/** Kinds that need only their name to change the owner. Source: `_getObjectDescription` of `pg_backup_archiver.c`. */
const KINDS_WITH_PLAIN_NAME = [
  'COLLATION',
  'CONVERSION',
  'DOMAIN',
  'FOREIGN TABLE',
  'STATISTICS',
  'TEXT SEARCH CONFIGURATION',
  'TEXT SEARCH DICTIONARY',
  'TYPE',
  'EVENT TRIGGER',
  'FOREIGN DATA WRAPPER',
  'PROCEDURAL LANGUAGE',
  'PUBLICATION',
  'SCHEMA',
  'SERVER',
  'SUBSCRIPTION',
];
/** Object kinds that are identified by name and argument types. Both are taken from the entry's DROP statement. */
const KINDS_WITH_ARGUMENTS = ['AGGREGATE', 'FUNCTION', 'PROCEDURE', 'OPERATOR', 'OPERATOR CLASS', 'OPERATOR FAMILY'];

/** Statements that make `owner` the owner of an entry's objects. Empty for objects without an owner. */
export function buildOwnerStatements({ kind, tag, schema, sql, drop }: TocEntry, owner: string): string[] {
  const buildAlterOwner = (objectKindAndName: string) =>
    `ALTER ${objectKindAndName} OWNER TO ${quoteIdentifier(owner)};`;
  const name = formatQualifiedName({ schema, tag });
  if (TABLE_KINDS.includes(kind)) return [buildAlterOwner(`TABLE ${name}`)];
  if (KINDS_WITH_PLAIN_NAME.includes(kind)) return [buildAlterOwner(`${kind} ${name}`)];
  if (KINDS_WITH_ARGUMENTS.includes(kind))
    return [
      buildAlterOwner(
        drop
          .trim()
          .replace(/^DROP /, '')
          .replace(/;$/, ''),
      ),
    ];
  if (kind === 'BLOB') return [buildAlterOwner(`LARGE OBJECT ${tag}`)];
  if (kind === 'BLOB METADATA')
    return parseLargeObjectIds(sql).map((number) => buildAlterOwner(`LARGE OBJECT ${number}`));
  return [];
}

/** From version 17 on, one entry has many large objects, and its SQL is a list of their numbers. */
export const parseLargeObjectIds = (sql: string): string[] => sql.split('\n').filter((line) => line !== '');

const NAME = '("(?:[^"]|"")+"|[^\\s";]+)';
const GRANTEE = new RegExp(`^(?:GRANT|REVOKE|ALTER DEFAULT) .* (?:TO|FROM) ${NAME}(?: WITH GRANT OPTION)?;$`, 's');
const ROLE_SETTING = new RegExp(`^ALTER ROLE ${NAME} IN DATABASE `);

const CREATED = new RegExp(`^CREATE ROLE ${NAME}`);

/** Returns the role in a GRANT, a REVOKE or a per-database role setting. Undefined for PUBLIC, or if there is none. */
export function parseGrantee(statement: string): string | undefined {
  const name = (GRANTEE.exec(statement) ?? ROLE_SETTING.exec(statement))?.[1];
  return name === undefined || name === 'PUBLIC' ? undefined : unquoteIdentifier(name);
}

const OWNED_BY = new RegExp(` OWNER TO ${NAME};$`);
const DEFAULT_PRIVILEGES = new RegExp(`^ALTER DEFAULT PRIVILEGES FOR ROLE ${NAME} `);
const POLICY_ROLES =
  /^CREATE POLICY (?:"(?:[^"]|"")+"|\S+) ON (?:"(?:[^"]|"")+"|[^\s"])+[A-Z ]*? TO ((?:(?:"(?:[^"]|"")+"|[^\s",;]+)(?:, )?)+)/;

/** Returns the roles that must exist before an ownership, permission or policy statement can run. */
export function parseRequiredRoles(statement: string): string[] {
  const owner = (OWNED_BY.exec(statement) ?? DEFAULT_PRIVILEGES.exec(statement))?.[1];
  const policy = POLICY_ROLES.exec(statement)?.[1]?.match(/"(?:[^"]|"")+"|[^\s",]+/g) ?? [];
  return [parseGrantee(statement) ?? [], owner ?? [], policy.filter((name) => name !== 'PUBLIC')]
    .flat()
    .map(unquoteIdentifier);
}

const SETTING = /SET ("[^"]+"|[\w.]+) TO /;

/** Returns the name of the setting that a statement sets for a database, or for a role in it. */
export function parseSettingName(statement: string): string | undefined {
  const name = SETTING.exec(statement)?.[1];
  return name === undefined ? undefined : unquoteIdentifier(name);
}

/** Describes a statement that sets a database's permissions or one of its settings, for messages. */
export function describeDatabaseProperty(statement: string): string {
  const setting = parseSettingName(statement);
  const whose = statement.startsWith('ALTER ROLE') ? ` of ${parseGrantee(statement)}` : '';
  return `the database's ${setting === undefined ? 'permissions' : `setting ${setting}${whose}`}`;
}

export function parseCreatedRole(statement: string): string | undefined {
  const name = CREATED.exec(statement)?.[1];
  return name === undefined ? undefined : unquoteIdentifier(name);
}

const ABOUT_ROLES = new RegExp(`^(?:GRANT ${NAME} TO ${NAME};|ALTER ROLE ${NAME} SET )`);

/** Returns the roles in a membership grant (`GRANT a TO b`) or in `ALTER ROLE … SET`. */
export const parseRolesInGrantOrAlterRole = (statement: string): string[] =>
  (ABOUT_ROLES.exec(statement)?.slice(1) ?? []).flatMap((name) =>
    name === undefined ? [] : [unquoteIdentifier(name)],
  );

/** Returns an entry's SQL for display. Masks the string literals of kinds that may hold credentials. */
export const maskCredentialsInEntrySql = ({ kind, sql }: TocEntry): string =>
  ['SUBSCRIPTION', 'SERVER', 'USER MAPPING'].includes(kind) ? sql.replace(/'(?:[^']|'')*'/g, "'…'") : sql;

/** Formats a title such as `TABLE app.box`. The tag of a cast already includes its kind. */
export function formatEntryTitle({ kind, schema, tag }: Pick<TocEntry, 'kind' | 'schema' | 'tag'>): string {
  if (tag.startsWith(`${kind} `)) return tag;
  return `${kind} ${schema === '' ? '' : `${schema}.`}${tag}`;
}

/** The role gets no password: the operator must set one. */
export const buildCreateLoginRoleSql = (role: string): string => `CREATE ROLE ${quoteIdentifier(role)} LOGIN;`;

/** Returns a reminder to set a password if the statement creates a login role: backups hold no passwords. */
export const formatPasswordHintIfLoginRole = (statement: string): string =>
  parseCreatedRole(statement) !== undefined && / LOGIN\b/.test(statement)
    ? '; if it logs in with a password, set one'
    : '';
