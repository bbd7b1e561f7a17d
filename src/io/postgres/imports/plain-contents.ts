import { decodeLatin1BytesAsUtf8 } from '../dumps/copy-text.ts';
import { DUMP_AGAIN_REMEDY } from '../dumps/sql-statement.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { createUnexpectedSqlError, isCopyStatement, type SqlPart } from './scan-sql.ts';

/** An entry of a table of contents, as a plain dump shows it. Texts have one character for each byte. */
export interface PlainEntry {
  readonly tag: string;
  readonly kind: string;
  readonly schema: string;
  readonly owner: string;
  readonly hasData: boolean;
  readonly tablespace: string;
  readonly accessMethod: string;
  readonly statements: string[];
  drop: string;
  copy: string;
}

export interface PlainDumpToc {
  readonly entries: readonly PlainEntry[];
  /** Metadata from the dump's header comments, by label, such as `Started on`. */
  readonly about: ReadonlyMap<string, string>;
}

/** The comment that `pg_dump` writes before each entry. */
export const ENTRY_HEADER =
  /^-- (Data for |Statistics for )?Name: (.*); Type: ([A-Z ]+); Schema: (.*); Owner: ?(.*?)(?:; Tablespace: .*)?$/;

const METADATA_COMMENT = /^-- (Dumped from database version|Dumped by pg_dump version|Started on) (.*)$/;
const BEGIN = '-- PostgreSQL database dump';
const COMPLETE = '-- PostgreSQL database dump complete';

/** Settings that a `pg_dump` archive stores as table-of-contents entries: entry kind, and a pattern for its SQL. */
const SETTING_ENTRIES = Object.entries({
  ENCODING: /^SET client_encoding = /,
  STDSTRINGS: /^SET standard_conforming_strings = /,
  SEARCHPATH: /^SELECT pg_catalog\.set_config\('search_path', '', false\);/,
});

/** Session settings that `pg_restore` sets by itself, so an archive does not store them. */
export const SESSION_SETTING =
  /^SET (?:SESSION AUTHORIZATION |(?:\w+_timeout|check_function_bodies|xmloption|client_min_messages|row_security|default_\w+) = )/;

/** Statements that `--clean` writes before the first entry. Skipped: a restore starts from an empty database. */
const CLEAN_STATEMENT =
  /^(?:DROP |ALTER .* DROP |CREATE OR REPLACE VIEW |SELECT pg_catalog\.lo_unlink|UPDATE pg_catalog\.pg_database )/;

/**
 * Finds the table of contents in the plain dump of one database. Commands of psql are left out, or refused if they would
 * change what is restored. Rejects with `UnsupportedDump` or `DumpDamaged`.
 */
export async function extractTocFromPlainDump(parts: AsyncIterable<SqlPart>): Promise<PlainDumpToc> {
  const entries: PlainEntry[] = [];
  const about = new Map<string, string>();
  const settings = new Map<string, string>();
  let entry: PlainEntry | undefined;
  let isComplete = false;
  for await (const part of parts) {
    if (part.kind === 'rows') continue;
    const { kind, text } = part;
    if (text.startsWith('-- PostgreSQL database cluster dump') || (text === BEGIN && entry !== undefined)) {
      throw new UnsupportedDump('it has several databases', 'Dump each database by itself, with `pg_dump`.');
    }
    if (kind === 'psql') assertSafePsqlCommand(text, entry);
    else if (kind === 'comment') {
      const [, what, value] = METADATA_COMMENT.exec(text) ?? [];
      if (what !== undefined && value !== undefined) about.set(what, value);
      isComplete ||= text === COMPLETE;
      const next = parseEntryHeader(text, settings);
      if (next !== undefined) entries.push((entry = next));
    } else if (isComplete) throw new DumpDamaged('it continues after its last line');
    else recordStatement(text, entry, entries, settings);
  }
  if (!isComplete) throw new DumpDamaged('it ends without its last line');
  return { entries, about };
}

function assertSafePsqlCommand(command: string, entry: PlainEntry | undefined): void {
  if (/^\\(?:un)?restrict \w+$/.test(command)) return;
  // With `--create`, the dump connects to the database that it has made.
  const isDatabaseLevel = entry !== undefined && [entry.kind, entry.tag].some((text) => text.startsWith('DATABASE'));
  if (isDatabaseLevel && /^\\(?:connect |encoding SQL_ASCII$)/.test(command)) return;
  throw createUnexpectedSqlError(command);
}

const createEmptyTocEntry = (kind: string, tag = kind): PlainEntry => ({
  kind,
  tag,
  schema: '',
  owner: '',
  hasData: false,
  tablespace: '',
  accessMethod: '',
  statements: [],
  drop: '',
  copy: '',
});

function parseEntryHeader(comment: string, settings: ReadonlyMap<string, string>): PlainEntry | undefined {
  const [, prefix, tag = '', kind, schema = '', owner = ''] = ENTRY_HEADER.exec(comment) ?? [];
  if (kind === undefined) return undefined;
  return {
    ...createEmptyTocEntry(kind, tag),
    schema: schema === '-' ? '' : schema,
    owner: owner === '-' ? '' : owner,
    hasData: hasData(prefix, kind),
    tablespace: settings.get('default_tablespace') ?? '',
    accessMethod: settings.get('default_table_access_method') ?? '',
  };
}

export const hasData = (headerCommentPrefix: string | undefined, tocEntryKind: string | undefined): boolean =>
  headerCommentPrefix === 'Data for ' && (tocEntryKind === 'TABLE DATA' || tocEntryKind === 'BLOBS');

function recordStatement(
  sql: string,
  entry: PlainEntry | undefined,
  entries: PlainEntry[],
  settings: Map<string, string>,
): void {
  const [setting] = SETTING_ENTRIES.find(([, pattern]) => pattern.test(sql)) ?? [];
  if (sql.startsWith('SET standard_conforming_strings = off')) {
    throw new UnsupportedDump('its strings have escapes', DUMP_AGAIN_REMEDY);
  }
  if (setting !== undefined) {
    // A `pg_dump` archive writes `standard_conforming_strings = 'on'` with quotes, but a plain dump without.
    const statements = [sql.replace('= on;', "= 'on';")];
    if (entry === undefined) entries.push({ ...createEmptyTocEntry(setting), statements });
  } else if (SESSION_SETTING.test(sql) && !(entry?.kind === 'ACL' && sql.startsWith('SET SESSION'))) {
    const [, name = '', , value = ''] = /^SET (\w+) = (["']?)(.*)\2;$/m.exec(sql) ?? [];
    settings.set(name, value.replaceAll('""', '"'));
  } else if (entry === undefined) {
    if (!CLEAN_STATEMENT.test(sql)) throw createUnexpectedSqlError(sql);
  } else if (!entry.hasData) recordEntrySql(sql, entry);
  else if (isCopyStatement(sql) && entry.copy === '') entry.copy = sql;
  else if (!(entry.kind === 'BLOBS' ? LARGE_OBJECT_DATA : /^INSERT INTO /).test(sql) || entry.copy !== '') {
    throw createUnexpectedSqlError(sql);
  }
}

const LARGE_OBJECT_DATA = /^(?:BEGIN;|COMMIT;|SELECT pg_catalog\.lo(?:_open|write|_close)\()/;

function recordEntrySql(sql: string, entry: PlainEntry): void {
  // An archive stores the owner in its own field, and takes the name for ALTER … OWNER from the DROP statement.
  const owned = /^ALTER (.*) OWNER TO (?:"(?:[^"]|"")+"|[^\s";']+);\n$/.exec(sql)?.[1];
  if (owned !== undefined) entry.drop = `DROP ${owned.replace(/^TABLE /, `${entry.kind} `)};\n`;
  else if (/^(?:COPY |DROP |SET search_path)/.test(sql)) throw createUnexpectedSqlError(sql);
  else entry.statements.push(sql);
}

const NAME = '(?:"(?:[^"]|"")+"|[\\w$\\x80-\\xff]+)';
const QUALIFIED = new RegExp(`(${NAME})\\.(${NAME})`, 'g');
const NAMED = ['TABLE', 'VIEW', 'MATERIALIZED VIEW', 'SEQUENCE', 'TYPE', 'DOMAIN', 'FUNCTION', 'AGGREGATE', 'INDEX'];
const stripQuotes = (name: string): string => name.replaceAll('"', '');

/**
 * Returns, for each entry, the indexes of the entries it depends on. A plain dump does not record them, so they are the
 * earlier objects that its SQL names. Throws `UnsupportedDump` for rows without their table.
 */
export function inferDependencies(entries: readonly PlainEntry[]): number[][] {
  const known = new Map<string, number[]>();
  const extensions: (readonly [string, number])[] = [];
  return entries.map(({ kind, tag, schema, statements }, at) => {
    const name = stripQuotes(`${schema}.${tag.replace(/\(.*/, '')}`);
    const named = [...statements.join('').matchAll(QUALIFIED)];
    const needs = [
      ...(kind === 'TABLE DATA' ? (known.get(name) ?? []) : []),
      // The tag of an ACL or a comment starts with the kind of its object.
      ...(known.get(stripQuotes(`${schema} ${tag}`)) ?? []),
      ...named.flatMap(([qualified, , object = '']) => [
        ...(known.get(stripQuotes(qualified)) ?? []),
        ...extensions.flatMap(([extension, index]) => (object.startsWith(extension) ? [index] : [])),
      ]),
    ];
    if (kind === 'TABLE DATA' && needs.length === 0) {
      const what = `it has the rows of ${decodeLatin1BytesAsUtf8(name)}, but not the table`;
      if (extensions.length === 0) throw new UnsupportedDump(what, 'Dump the database without --data-only.');
    }
    if (kind === 'EXTENSION') extensions.push([tag, at]);
    if (NAMED.includes(kind)) known.set(name, [...(known.get(name) ?? []), at]);
    known.set(stripQuotes(`${schema} ${kind} ${tag}`), [at]);
    return [...new Set(needs)];
  });
}
