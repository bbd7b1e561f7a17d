import { identifier } from '../quote.ts';
import type { TocEntry } from './archive-toc.ts';
import { endOfStatement } from './sql-statement.ts';
import { unquoted } from './table-shape.ts';

/** Splits an entry's SQL into statements. `pg_dump` starts each on a new line. */
export function statementsIn(sql: string): string[] {
  const statements: string[] = [];
  let [open, quote] = ['', ''];
  for (const line of sql.split('\n')) {
    const end = endOfStatement(line, quote);
    quote = end.quote;
    open += open === '' ? line : `\n${line}`;
    if (!end.ended) continue;
    statements.push(open.trim());
    open = '';
  }
  return isComment(open) ? statements : [...statements, open.trim()];
}

/** Whether the SQL has nothing to run. For objects that every database has, `pg_dump` writes only a comment. */
const isComment = (sql: string): boolean => sql.split('\n').every((line) => /^\s*(?:--.*)?$/.test(line));

/** Whether a new database has the entry's object already. With `--schema`, `pg_dump` would create `public` once more. */
export const isThereAlready = ({ kind, tag, sql }: TocEntry): boolean =>
  isComment(sql) || (kind === 'SCHEMA' && tag === 'public');

/** Kinds that `ALTER TABLE` also accepts. */
const TABLES = ['TABLE', 'VIEW', 'MATERIALIZED VIEW', 'SEQUENCE'];
/** Kinds that need only their name to change the owner. Source: `_getObjectDescription` of `pg_backup_archiver.c`. */
const NAMED = [
  ...['COLLATION', 'CONVERSION', 'DOMAIN', 'FOREIGN TABLE', 'STATISTICS', 'TEXT SEARCH CONFIGURATION'],
  ...['TEXT SEARCH DICTIONARY', 'TYPE', 'EVENT TRIGGER', 'FOREIGN DATA WRAPPER', 'PROCEDURAL LANGUAGE', 'PUBLICATION'],
  ...['SCHEMA', 'SERVER', 'SUBSCRIPTION'],
];
/** Kinds whose name has arguments. The DROP statement has them. */
const CALLED = ['AGGREGATE', 'FUNCTION', 'PROCEDURE', 'OPERATOR', 'OPERATOR CLASS', 'OPERATOR FAMILY'];

/** Statements that make `owner` the owner of an entry's objects. Empty for objects without an owner. */
export function ownerStatements({ kind, tag, schema, sql, drop }: TocEntry, owner: string): string[] {
  const given = (what: string) => `ALTER ${what} OWNER TO ${identifier(owner)};`;
  const name = `${schema === '' ? '' : `${identifier(schema)}.`}${identifier(tag)}`;
  if (TABLES.includes(kind)) return [given(`TABLE ${name}`)];
  if (NAMED.includes(kind)) return [given(`${kind} ${name}`)];
  if (CALLED.includes(kind))
    return [
      given(
        drop
          .trim()
          .replace(/^DROP /, '')
          .replace(/;$/, ''),
      ),
    ];
  if (kind === 'BLOB') return [given(`LARGE OBJECT ${tag}`)];
  if (kind === 'BLOB METADATA') return largeObjects(sql).map((number) => given(`LARGE OBJECT ${number}`));
  return [];
}

/** From version 17 on, one entry has many large objects, and its SQL is a list of their numbers. */
export const largeObjects = (sql: string): string[] => sql.split('\n').filter((line) => line !== '');

const NAME = '("(?:[^"]|"")+"|[^\\s";]+)';
const GRANTEE = new RegExp(`^(?:GRANT|REVOKE|ALTER DEFAULT) .* (?:TO|FROM) ${NAME}(?: WITH GRANT OPTION)?;$`, 's');
const SETTING_OF = new RegExp(`^ALTER ROLE ${NAME} IN DATABASE `);

const CREATED = new RegExp(`^CREATE ROLE ${NAME}`);

/** The role in a GRANT or REVOKE. Undefined for PUBLIC, and if there is none. */
export function roleIn(statement: string): string | undefined {
  const name = (GRANTEE.exec(statement) ?? SETTING_OF.exec(statement))?.[1];
  return name === undefined || name === 'PUBLIC' ? undefined : unquoted(name);
}

const OWNED_BY = new RegExp(` OWNER TO ${NAME};$`);
const DEFAULTS_OF = new RegExp(`^ALTER DEFAULT PRIVILEGES FOR ROLE ${NAME} `);
const POLICY_FOR =
  /^CREATE POLICY (?:"(?:[^"]|"")+"|\S+) ON (?:"(?:[^"]|"")+"|[^\s"])+[A-Z ]*? TO ((?:(?:"(?:[^"]|"")+"|[^\s",;]+)(?:, )?)+)/;

/** All roles that must exist before a statement for an object's owner, permissions or policy. */
export function rolesNamed(statement: string): string[] {
  const owner = (OWNED_BY.exec(statement) ?? DEFAULTS_OF.exec(statement))?.[1];
  const policy = POLICY_FOR.exec(statement)?.[1]?.match(/"(?:[^"]|"")+"|[^\s",]+/g) ?? [];
  return [roleIn(statement) ?? [], owner ?? [], policy.filter((name) => name !== 'PUBLIC')].flat().map(unquoted);
}

const SETTING = /SET ("[^"]+"|[\w.]+) TO /;

/** The setting that a statement gives to a database, or to a role in it. Undefined for other statements. */
export function settingIn(statement: string): string | undefined {
  const name = SETTING.exec(statement)?.[1];
  return name === undefined ? undefined : unquoted(name);
}

/** Title for people of a statement about a database itself. */
export function titleOfProperty(statement: string): string {
  const setting = settingIn(statement);
  const whose = statement.startsWith('ALTER ROLE') ? ` of ${roleIn(statement)}` : '';
  return `the database's ${setting === undefined ? 'permissions' : `setting ${setting}${whose}`}`;
}

export function createdRole(statement: string): string | undefined {
  const name = CREATED.exec(statement)?.[1];
  return name === undefined ? undefined : unquoted(name);
}

const ABOUT_ROLES = new RegExp(`^(?:GRANT ${NAME} TO ${NAME};|ALTER ROLE ${NAME} SET )`);

/** The roles in a membership or in a role's setting. */
export const rolesAbout = (statement: string): string[] =>
  (ABOUT_ROLES.exec(statement)?.slice(1) ?? []).flatMap((name) => (name === undefined ? [] : [unquoted(name)]));

/** An entry's SQL for people, without the secrets that some entries have. */
export const withoutSecrets = ({ kind, sql }: TocEntry): string =>
  ['SUBSCRIPTION', 'SERVER', 'USER MAPPING'].includes(kind) ? sql.replace(/'(?:[^']|'')*'/g, "'…'") : sql;

/** Title for people, such as `TABLE app.box`. The tag of a cast has its kind already. */
export function titleOf({ kind, schema, tag }: Pick<TocEntry, 'kind' | 'schema' | 'tag'>): string {
  if (tag.startsWith(`${kind} `)) return tag;
  return `${kind} ${schema === '' ? '' : `${schema}.`}${tag}`;
}

/** Without a password, which the owner must set. */
export const createRole = (role: string): string => `CREATE ROLE ${identifier(role)} LOGIN;`;

/** For people, after the reason for a statement: it cannot set a password, because no set has one. */
export const passwordHint = (statement: string): string =>
  createdRole(statement) !== undefined && / LOGIN\b/.test(statement) ? '; if it logs in with a password, set one' : '';
