import type { LeftOut } from '#core/restore/left-out.ts';
import type { ArchiveHead, TocEntry } from '../dumps/archive-toc.ts';
import { splitStatements } from '../dumps/entry-sql.ts';
import { unquoteIdentifier } from '../dumps/table-shape.ts';
import { quoteIdentifier } from '../quote.ts';
import { quoteLiteral } from '../sessions/session.ts';
import { type Session } from '../sessions/session-port.ts';
import { describeUnusableTablespace, type ServerFacts } from './facts.ts';

/** Options of CREATE DATABASE. Values are SQL: `ENCODING` is `'UTF8'`. */
export type CreateDatabaseOptions = ReadonlyMap<string, string>;

/** What a dump says about the database itself. */
export interface DumpedDatabase {
  readonly owner: string;
  readonly form: CreateDatabaseOptions;
  /** Statements for settings, permissions and labels, except the one that makes it read-only. They use `name`. */
  readonly statements: readonly string[];
  readonly name: string;
  /** The statement that sets its comment. */
  readonly comment: string | undefined;
}

const CREATE = /^CREATE DATABASE (.+) WITH TEMPLATE = template0(.*);\s*$/s;
const OPTION = /(\w+) = ('(?:[^']|'')*'|"(?:[^"]|"")*"|[^\s';]+)/g;
const WRITE_PROTECTION = /^ALTER DATABASE .+ SET "?default_transaction_read_only"? TO '(?:on|t\w*|y\w*|1)';$/is;

/** Whether an entry is about the database itself, and not about an object in it. */
export const isDatabaseEntry = ({ kind, tag }: TocEntry): boolean =>
  kind.startsWith('DATABASE') || (['ACL', 'COMMENT', 'SECURITY LABEL'].includes(kind) && tag.startsWith('DATABASE '));

/** Undefined if the archive has only a part of a database. */
export function parseDumpedDatabase({ entries }: Pick<ArchiveHead, 'entries'>): DumpedDatabase | undefined {
  const made = entries.find(({ kind }) => kind === 'DATABASE');
  const [, name, options] = CREATE.exec(made?.sql ?? '') ?? [];
  if (made === undefined || name === undefined || options === undefined) return undefined;
  const about = entries.filter((entry) => entry !== made && isDatabaseEntry(entry));
  const comment = about.find(({ kind }) => kind === 'COMMENT');
  const statements = about.filter((entry) => entry !== comment).flatMap(({ sql }) => splitStatements(sql));
  return {
    owner: made.owner,
    name,
    comment: comment?.sql.trim(),
    form: parseDatabaseOptions(options),
    statements: statements.filter((statement) => !WRITE_PROTECTION.test(statement)),
  };
}

/** The options in a CREATE DATABASE statement. */
export const parseDatabaseOptions = (sql: string): CreateDatabaseOptions =>
  new Map([...sql.matchAll(OPTION)].map(([, option = '', value = '']) => [option, value]));

export const replaceDatabaseName = (statement: string, { name }: DumpedDatabase, newName: string): string =>
  statement.replace(`DATABASE ${name} `, () => `DATABASE ${quoteIdentifier(newName)} `);

/** The options that a database was created with. Undefined if there is no such database. */
export async function queryDatabaseOptions(
  session: Session,
  database: string,
): Promise<CreateDatabaseOptions | undefined> {
  // Uses JSON, because the columns depend on the version: `datlocale` was `daticulocale` before 17.
  const [row] = await session.queryRows(
    `SELECT pg_encoding_to_char(encoding), datcollate, datctype, to_jsonb(d)->>'datlocprovider',
       coalesce(to_jsonb(d)->>'datlocale', to_jsonb(d)->>'daticulocale'), to_jsonb(d)->>'daticurules', spcname
     FROM pg_database d JOIN pg_tablespace t ON t.oid = dattablespace WHERE datname = ${quoteLiteral(database)}`,
  );
  if (row === undefined) return undefined;
  const [encoding, collate, ctype, provider, locale, rules, tablespace] = row;
  const optionValues: [string, string | null | undefined][] = [
    ['ENCODING', encoding],
    ['LC_COLLATE', collate],
    ['LC_CTYPE', ctype],
    [provider === 'b' ? 'BUILTIN_LOCALE' : 'ICU_LOCALE', locale],
    ['ICU_RULES', rules],
    ['TABLESPACE', tablespace],
  ];
  const form = new Map(optionValues.flatMap(([name, value]) => (value ? [[name, quoteLiteral(value)] as const] : [])));
  if (tablespace) form.set('TABLESPACE', quoteIdentifier(tablespace));
  if (provider === 'i' || provider === 'b') form.set('LOCALE_PROVIDER', provider === 'i' ? 'icu' : 'builtin');
  return form;
}

const PROVIDER_OPTIONS = ['LOCALE_PROVIDER', 'ICU_LOCALE', 'ICU_RULES', 'BUILTIN_LOCALE'];

/** The options that the server supports, and what is left out. `database`: name for messages. */
export function filterSupportedOptions(
  createOptions: CreateDatabaseOptions,
  { version, icu, tablespaces, user }: Pick<ServerFacts, 'version' | 'icu' | 'tablespaces' | 'user'>,
  database: string,
): { readonly form: CreateDatabaseOptions; readonly leftOut: readonly LeftOut[] } {
  const supported = new Map(createOptions);
  const leftOut: LeftOut[] = [];
  const provider = createOptions.get('LOCALE_PROVIDER');
  const isProviderSupported = provider === 'icu' ? icu && version >= 15 : provider === 'builtin' ? version >= 17 : true;
  // Up to version 14 there was only one provider and no option for it, but a newer pg_dump writes one.
  if (!isProviderSupported || version < 15) for (const option of PROVIDER_OPTIONS) supported.delete(option);
  if (!isProviderSupported) {
    leftOut.push({
      what: `the sort order of ${provider} (${createOptions.get('ICU_LOCALE') ?? createOptions.get('BUILTIN_LOCALE') ?? createOptions.get('LOCALE')})`,
      why: `this server has version ${version}, which does not support it; it will use ${createOptions.get('LC_COLLATE') ?? createOptions.get('LOCALE')}`,
      make: `-- on a server that supports it: CREATE DATABASE ${quoteIdentifier(database)} TEMPLATE template0 ${formatDatabaseOptions(createOptions)};`,
    });
  }
  const tablespace = createOptions.get('TABLESPACE');
  const name = tablespace && unquoteIdentifier(tablespace);
  if (name === 'pg_default') supported.delete('TABLESPACE');
  else if (name !== undefined && tablespaces.get(name) !== true) {
    supported.delete('TABLESPACE');
    const { why, make } = describeUnusableTablespace({ tablespaces, user }, name);
    leftOut.push({
      what: `the database's tablespace ${name}`,
      why: `${why}; the database will be in the server's default tablespace`,
      make: `${make} ALTER DATABASE ${quoteIdentifier(database)} SET TABLESPACE ${quoteIdentifier(name)};`,
    });
  }
  return { form: supported, leftOut };
}

export const formatDatabaseOptions = (createOptions: CreateDatabaseOptions): string =>
  [...createOptions].map(([name, value]) => `${name} = ${value}`).join(' ');
