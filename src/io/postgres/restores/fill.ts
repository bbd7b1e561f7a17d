import { isExtension, type LeftOut } from '#core/restore/left-out.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  buildOwnerStatements,
  describeDatabaseProperty,
  formatEntryTitle,
  formatQualifiedName,
  isPresentInEmptyDatabase,
  isPublicSchema,
  maskCredentialsInEntrySql,
  parseGrantee,
  parseLargeObjectIds,
  parseRequiredRoles,
  splitStatements,
} from '../dumps/entry-sql.ts';
import { ObjectRefused } from '../errors.ts';
import { quoteIdentifier } from '../quote.ts';
import { type DumpedDatabase, isDatabaseEntry, replaceDatabaseName } from '../servers/database-options.ts';
import {
  buildMembershipGrant,
  DATABASE_OWNER,
  describeUnusableTablespace,
  type ServerFacts,
} from '../servers/facts.ts';
import { quoteLiteral } from '../sessions/session.ts';
import type { StatementRunner } from '../sessions/statement-runner.ts';
import { INSUFFICIENT_PRIVILEGE, type SqlRejection } from '../sql-state.ts';
import { CORRECT_ROWS } from './checks.ts';
import {
  appendGrantsToLastStatement,
  buildMissingRoleOmission,
  buildRecreateSql,
  chooseObjectOwner,
  listGrantStatements,
} from './recreate.ts';

/** Who creates the objects in a database, and who will own them. */
interface FillContext {
  readonly facts: Pick<ServerFacts, 'superuser' | 'roles' | 'tablespaces' | 'user' | 'version'>;
  /** The role that creates the objects, and owns those that cannot be reassigned. */
  readonly creator: string;
  /** The dumped database; `owner` is the owner of the new one. */
  readonly dumped: DumpedDatabase | undefined;
  readonly owner: string;
  /** The owner of the schema `public`, if the database's owner may not create objects in it. */
  readonly foreignPublicOwner?: string | undefined;
  /** The database's tablespace. */
  readonly tablespace: string;
  /** Major version of the `pg_dump` that made the dump. */
  readonly dumpedBy: number;
}

/** An entry that `DatabaseLoader` restores. */
export interface LoadStep {
  readonly entry: TocEntry;
  /** The entry's SQL with its settings. For an entry with data, only the search_path that its rows need, if any. */
  readonly sql: string;
}

/** Created last, one by one: no rows need these objects, so each can be refused without affecting others. */
const DEFERRED_KINDS = [
  'ACL',
  'DEFAULT ACL',
  'COMMENT',
  'SECURITY LABEL',
  'POLICY',
  'MATERIALIZED VIEW DATA',
  'PUBLICATION',
  'PUBLICATION TABLE',
  'PUBLICATION TABLES IN SCHEMA',
  'SUBSCRIPTION',
  'SUBSCRIPTION TABLE',
  'EVENT TRIGGER',
];
const SETTINGS = ['ENCODING', 'STDSTRINGS', 'SEARCHPATH'];
/** Kinds that are not reported separately if their object is left out. */
const DEPENDENT_KINDS = ['ACL', 'COMMENT', 'SECURITY LABEL'];

type Phase = 'settings' | 'first' | 'rows' | 'last' | 'database';

function getRestorePhase(entry: TocEntry): Phase {
  const { kind, section } = entry;
  if (SETTINGS.includes(kind)) return 'settings';
  if (isDatabaseEntry(entry)) return 'database';
  if (DEFERRED_KINDS.includes(kind)) return 'last';
  return section === 'before' && !kind.startsWith('BLOB') ? 'first' : 'rows';
}

/**
 * Fills an empty database from a dump's table of contents. Objects without rows are created one by one through
 * `attempts`. If the server refuses one, it is left out and reported, with everything that depends on it. The restore
 * fails if a table's rows depend on it, unless an extension has created that table.
 */
export class DatabaseFiller {
  readonly leftOut: LeftOut[] = [];
  /** Maps the id of each dump entry that was not restored to its title, such as `TABLE app.box`. */
  private readonly omitted = new Map<number, string>();
  private readonly entries: readonly TocEntry[];
  private readonly functionIds: ReadonlySet<number>;
  private readonly attempts: StatementRunner;
  private readonly context: FillContext;
  /** By role name: SQL to run later, to transfer the objects that could not be given to that role. */
  private readonly ownerless = new Map<string, string[]>();
  /** By tablespace name: SQL to run later, to move the objects that could not be created in that tablespace. */
  private readonly displaced = new Map<string, string[]>();
  /** By role name: the statements, such as GRANT, that were skipped because that role does not exist. */
  private readonly ungranted = new Map<string, string[]>();

  constructor(entries: readonly TocEntry[], attempts: StatementRunner, context: FillContext) {
    this.entries = entries;
    this.functionIds = new Set(entries.filter(({ kind }) => kind === 'FUNCTION').map(({ id }) => id));
    this.attempts = attempts;
    this.context = context;
  }

  /**
   * Creates schemas, extensions, types, functions and tables. Rejects with `ObjectRefused` if rows need a refused one.
   */
  async createPreDataObjects(): Promise<void> {
    for (const entry of this.listPhaseEntries('first')) {
      if (!isPresentInEmptyDatabase(entry)) {
        const refusal = this.getRefusalIfDependencyOmitted(entry) ?? (await this.tryCreateObject(entry));
        if (refusal !== undefined) {
          this.recordOmissionOrThrowIfRequired(entry, refusal);
          continue;
        }
      }
      if (this.context.facts.superuser) await this.assignOwner(entry);
    }
    if (this.leftOut.some(isExtension)) await this.omitRowsOfMissingExtensions();
  }

  /** A dump has the rows of an extension's tables, but does not say which extension creates them. */
  private async omitRowsOfMissingExtensions(): Promise<void> {
    const tableIds = new Set(this.entries.filter(({ kind }) => kind === 'TABLE').map(({ id }) => id));
    for (const entry of this.entries) {
      if (entry.kind !== 'TABLE DATA' || entry.needs.some((id) => tableIds.has(id))) continue;
      const refusal = await this.attempts.run(`SELECT ${quoteLiteral(formatQualifiedName(entry))}::regclass`);
      if (refusal !== undefined) this.recordOmissionOrThrowIfRequired(entry, refusal);
    }
  }

  /**
   * Creates one object. Columns and checks of tables may call functions that use names without a schema, so a second
   * attempt sets a search_path.
   */
  private async tryCreateObject(entry: TocEntry): Promise<SqlRejection | undefined> {
    const { accessMethod, isPartitioned } = entry;
    // A partitioned table has no storage, and gets its access method afterwards.
    const placed = isPartitioned === true ? { ...entry, accessMethod: null } : entry;
    const placement = this.buildPlacementSql(placed);
    const path = this.dependsOnFunction(entry) ? this.buildSearchPathSql() : undefined;
    const create = async (settings: string) => {
      const refusal = await this.attempts.run(`${settings}${entry.sql}`);
      if (refusal === undefined || path === undefined) return refusal;
      return this.attempts.run(`${path}\n${settings}${entry.sql}${EMPTY_PATH}`);
    };
    const refusal = await create(placement);
    if (!accessMethod || entry.kind !== 'TABLE' || (refusal === undefined && placed === entry)) return refusal;
    // Like `pg_restore`, falls back to the default method.
    if (refusal !== undefined && (await create(placement.replace(/(?<=access_method = ).*;/, 'DEFAULT;'))))
      return refusal;
    const make = `ALTER TABLE ${formatQualifiedName(entry)} SET ACCESS METHOD ${quoteIdentifier(accessMethod)};`;
    const { why } = refusal ?? (await this.attempts.run(make)) ?? {};
    if (why !== undefined) this.leftOut.push({ what: `the access method of ${formatEntryTitle(entry)}`, why, make });
    return undefined;
  }

  /** Lists the rows, and their indexes and constraints. */
  listLoadSteps(): LoadStep[] {
    const path = this.buildSearchPathSql();
    return this.listPhaseEntries('rows').flatMap((entry) => {
      if (this.isCreatedAfterRows(entry) || this.omitted.has(entry.id)) return [];
      const refusal = this.getRefusalIfDependencyOmitted(entry);
      if (refusal !== undefined) {
        this.recordOmissionOrThrowIfRequired(entry, refusal);
        return [];
      }
      if (entry.hasData) return { entry, sql: path ?? '' };
      if (entry.kind === 'BLOB METADATA')
        return {
          entry,
          sql: `SELECT lo_create(id) FROM unnest('{${parseLargeObjectIds(entry.sql).join()}}'::oid[]) id`,
        };
      const sql = `${this.buildPlacementSql(entry)}${entry.sql}`;
      return { entry, sql: this.dependsOnFunction(entry) ? `${path}\n${sql}${EMPTY_PATH}` : sql };
    });
  }

  /** Runs a step without rows. It is left out if the server refuses it, or something that it needs. */
  async runLoadStep({ entry, sql }: LoadStep): Promise<void> {
    const refusal = this.getRefusalIfDependencyOmitted(entry) ?? (await this.attempts.run(sql));
    if (refusal !== undefined) this.recordOmissionOrThrowIfRequired(entry, refusal);
  }

  /** Creates permissions, owners, comments, publications and the like. */
  async createDeferredObjects(): Promise<void> {
    const last = this.entries.filter((entry) => this.isCreatedAfterRows(entry));
    const ofSchemas = last.filter(({ kind, tag }) => kind === 'ACL' && tag.startsWith('SCHEMA '));
    await this.grantDefaultsOnPublicSchema();
    // The new owner of an object needs permission to create objects in its schema.
    for (const entry of ofSchemas) await this.applyGrants(entry);
    for (const entry of this.entries) {
      const made =
        getRestorePhase(entry) === 'rows' || (getRestorePhase(entry) === 'first' && !this.context.facts.superuser);
      if (made && !this.omitted.has(entry.id)) await this.assignOwner(entry);
    }
    // Event triggers come last, because they would fire for later objects.
    const triggers = last.filter(({ kind }) => kind === 'EVENT TRIGGER');
    for (const entry of [
      ...last.filter((each) => !ofSchemas.includes(each) && !triggers.includes(each)),
      ...triggers,
    ]) {
      if (entry.kind.endsWith('ACL')) await this.applyGrants(entry);
      else await this.createDeferredObject(entry);
    }
  }

  /**
   * A dump does not contain the default permissions on `public`, but this server may have other defaults. Up to version
   * 14 everybody could create objects there, and from 15 on the database's owner can.
   */
  private async grantDefaultsOnPublicSchema(): Promise<void> {
    const { dumpedBy, facts, owner, foreignPublicOwner } = this.context;
    const dumpedOwner = this.entries.find(isPublicSchema)?.owner ?? DATABASE_OWNER;
    const isFromPre15 = dumpedBy < 15 && facts.version >= 15;
    const isOwnerDenied = foreignPublicOwner !== undefined && dumpedOwner === DATABASE_OWNER;
    if (!isFromPre15 && !isOwnerDenied) return;
    const make = `GRANT CREATE ON SCHEMA public TO ${isFromPre15 ? 'PUBLIC' : quoteIdentifier(owner)};`;
    const refusal = await this.attempts.run(make);
    if (refusal !== undefined) this.leftOut.push({ what: 'ACL SCHEMA public', why: refusal.why, make });
  }

  /** Gives `database` the dumped database's settings and permissions. SQL for the report uses its final name. */
  async applyDatabaseProperties(database: string, finalDatabaseName: string): Promise<void> {
    const { dumped, facts } = this.context;
    if (dumped === undefined) return;
    for (const statement of dumped.statements) {
      const make = replaceDatabaseName(statement, dumped, finalDatabaseName);
      const role = parseGrantee(statement);
      if (role !== undefined && !facts.roles.has(role)) {
        if (!statement.startsWith('REVOKE')) appendToListInMap(this.ungranted, role, make);
        continue;
      }
      const refusal = await this.attempts.run(replaceDatabaseName(statement, dumped, database));
      if (refusal !== undefined)
        this.leftOut.push({ what: describeDatabaseProperty(statement), why: refusal.why, make });
    }
  }

  private listPhaseEntries(phase: Phase): TocEntry[] {
    return this.entries.filter((entry) => getRestorePhase(entry) === phase);
  }

  /** Whether an entry is created after the rows. So is an index with a function, which may read other tables. */
  private isCreatedAfterRows(entry: TocEntry): boolean {
    if (getRestorePhase(entry) === 'last') return true;
    if (entry.kind !== 'INDEX' || !this.dependsOnFunction(entry)) return false;
    return !this.entries.some((other) => getRestorePhase(other) === 'rows' && other.needs.includes(entry.id));
  }

  private async createDeferredObject(entry: TocEntry): Promise<void> {
    const path = FUNCTION_CALLING_KINDS.includes(entry.kind) ? this.buildSearchPathSql() : undefined;
    const sql = path === undefined ? entry.sql : `${this.buildPlacementSql(entry)}${path}\n${entry.sql}${EMPTY_PATH}`;
    const refusal =
      this.getRefusalIfDependencyOmitted(entry) ??
      (isPresentInEmptyDatabase(entry) ? undefined : await this.attempts.run(sql));
    if (refusal === undefined) await this.assignOwner(entry);
    else this.recordOmissionOrThrowIfRequired(entry, refusal);
  }

  /** Runs the statements one by one, because each may name a missing role. */
  private async applyGrants(entry: TocEntry): Promise<void> {
    if (this.getRefusalIfDependencyOmitted(entry) !== undefined) return;
    for (const statement of listGrantStatements(entry, this.entries)) {
      const role = parseGrantee(statement);
      if (role !== undefined && !this.context.facts.roles.has(role)) {
        if (!statement.startsWith('REVOKE')) appendToListInMap(this.ungranted, role, statement);
        continue;
      }
      const refusal = await this.attempts.run(statement);
      if (refusal !== undefined)
        this.leftOut.push({ what: formatEntryTitle(entry), why: refusal.why, make: statement });
    }
  }

  /** Gives an entry's objects to their original owner. */
  private async assignOwner(entry: TocEntry): Promise<void> {
    const { owner } = entry;
    const newOwner = chooseObjectOwner(owner, this.context);
    // True for an object that every new database has: the schema `public`, owned by a superuser up to version 14.
    const found = isPresentInEmptyDatabase(entry);
    if (owner === '' || (newOwner === this.context.creator && !found)) return;
    if (found && !this.context.facts.superuser && this.context.facts.roles.get(newOwner)?.superuser === true) return;
    const isAllowed = this.context.facts.roles.get(newOwner)?.within === true;
    const refused: string[] = [];
    for (const statement of buildOwnerStatements(entry, newOwner)) {
      if (!isAllowed || !(await this.tryChangeOwner(statement, entry, newOwner))) refused.push(statement);
    }
    for (const statement of appendGrantsToLastStatement(refused, entry, this.entries))
      appendToListInMap(this.ownerless, owner, statement);
  }

  /** Unless a superuser makes the change, the new owner needs CREATE on the schema, which may have been revoked. */
  private async tryChangeOwner(statement: string, { schema }: TocEntry, owner: string): Promise<boolean> {
    const refusal = await this.attempts.run(statement);
    if (refusal?.code !== INSUFFICIENT_PRIVILEGE || schema === '') return refusal === undefined;
    const [name, role] = [schema, owner].map(quoteIdentifier);
    // If the role had the permission, the change fails again, and the transaction revokes nothing.
    const withPermission = `BEGIN; GRANT CREATE ON SCHEMA ${name} TO ${role}; ${statement}
      REVOKE CREATE ON SCHEMA ${name} FROM ${role}; COMMIT;`;
    return (await this.attempts.run(withPermission)) === undefined;
  }

  /**
   * Adds objects in another tablespace or with another owner to `leftOut`, and before everything else the missing roles.
   * Call it last.
   */
  appendRemainingOmissions(): void {
    const { facts, creator } = this.context;
    for (const [role, statements] of this.ownerless) {
      const why = facts.roles.has(role) ? `${creator} may not give it to ${role}` : `this server has no role ${role}`;
      const what = `${role} as the owner of ${formatObjectCount(statements)}`;
      this.leftOut.push({ what, why: `${why}; ${creator} owns it now`, make: statements.join('\n') });
    }
    for (const [name, statements] of this.displaced) {
      const { why, make: allow } = describeUnusableTablespace(facts, name);
      const make = `${allow}\n${statements.join('\n')}`;
      this.leftOut.push({ what: `the tablespace ${name} of ${formatObjectCount(statements)}`, why, make });
    }
    for (const [role, statements] of this.ungranted) {
      const make = statements.join('\n');
      this.leftOut.push({ what: `permissions of ${role}`, why: `this server has no role ${role}`, make });
    }
    const named = this.leftOut.flatMap(({ make }) => splitStatements(make)).flatMap(parseRequiredRoles);
    const absent = [...new Set(named)].filter((role) => !facts.roles.has(role));
    this.leftOut.unshift(...absent.map((role) => buildMissingRoleOmission(role, 'this server does not have it')));
  }

  /** Returns a refusal if the entry depends on one that was left out. */
  private getRefusalIfDependencyOmitted({ needs }: TocEntry): SqlRejection | undefined {
    const missing = needs.find((id) => this.omitted.has(id));
    return missing === undefined
      ? undefined
      : { code: MISSING_DEPENDENCY, why: `it needs ${this.omitted.get(missing)}, which is left out too` };
  }

  private recordOmissionOrThrowIfRequired(entry: TocEntry, refusal: SqlRejection): void {
    const { code, why } = refusal;
    const title = formatEntryTitle(entry);
    const hasRows = this.entries.some(({ section, needs }) => section === 'rows' && needs.includes(entry.id));
    if (hasRows || entry.kind.startsWith('BLOB'))
      throw new ObjectRefused(title, refusal, maskCredentialsInEntrySql(entry), this.adviseOnRefusal(entry, code));
    this.omitted.set(entry.id, title);
    const isAnnotation = DEPENDENT_KINDS.includes(entry.kind);
    if (isAnnotation && code === MISSING_DEPENDENCY) return;
    const required = entry.section === 'rows' || !(isAnnotation || EXPECTED_CODES.test(code));
    const sql = entry.hasData
      ? `-- load its rows from the dump: pg_restore --data-only --schema=${quoteShellArg(entry.schema)} --table=${quoteShellArg(entry.tag)} --dbname=DATABASE FILE`
      : buildRecreateSql(entry, this.entries, chooseObjectOwner(entry.owner, this.context));
    this.leftOut.push({
      what: title,
      why,
      make: getFirstStepHint(entry, code) + sql,
      ...(code !== MISSING_DEPENDENCY && { sqlState: code }),
      ...(required && { required }),
    });
  }

  private adviseOnRefusal({ schema }: TocEntry, code: string): string {
    const { facts, foreignPublicOwner: role = '' } = this.context;
    if (facts.superuser) return 'Install what the server lacks';
    const isPublicDenied = schema === 'public' && code === INSUFFICIENT_PRIVILEGE;
    return isPublicDenied && facts.roles.get(role)?.superuser === false
      ? `Repeat this command after an administrator has run \`${buildMembershipGrant(role, facts.user, facts.version)}\``
      : 'Restore as a superuser: name one as `superuser` next to `url` in the config';
  }

  private buildPlacementSql(entry: TocEntry): string {
    const { tablespace, accessMethod, kind } = entry;
    if (!['TABLE', 'MATERIALIZED VIEW', 'INDEX', 'CONSTRAINT'].includes(kind)) return '';
    const placement = this.canUseTablespaceElseRecordMove(entry) ? (tablespace ?? '') : '';
    const method = accessMethod ? `SET default_table_access_method = ${quoteIdentifier(accessMethod)};\n` : '';
    return `SET default_tablespace = ${quoteLiteral(placement)};\n${method}`;
  }

  /** Whether an entry can keep its tablespace. If not, records that. */
  private canUseTablespaceElseRecordMove({ tablespace, kind, schema, tag }: TocEntry): boolean {
    const { facts, tablespace: own } = this.context;
    if (tablespace === null || tablespace === '' || tablespace === own || facts.tablespaces.get(tablespace) === true)
      return true;
    // The last word of a constraint's tag is the name of its index.
    const [what, name] = kind === 'CONSTRAINT' ? ['INDEX', tag.split(' ').at(-1) ?? ''] : [kind, tag];
    const moved = `ALTER ${what} ${quoteIdentifier(schema)}.${quoteIdentifier(name)} SET TABLESPACE ${quoteIdentifier(tablespace)};`;
    appendToListInMap(this.displaced, tablespace, moved);
    return false;
  }

  private dependsOnFunction({ needs }: TocEntry): boolean {
    return needs.some((id) => this.functionIds.has(id));
  }

  /** The search_path for functions that use names without a schema. Undefined if the dump has no function. */
  buildSearchPathSql(): string | undefined {
    if (this.functionIds.size === 0) return undefined;
    const own = /^ALTER DATABASE .* SET search_path TO (.*);$/s;
    const configuredPaths =
      this.context.dumped?.statements.flatMap((statement) => own.exec(statement)?.[1] ?? []) ?? [];
    const schemas = this.entries.filter(({ kind }) => kind === 'SCHEMA').map(({ tag }) => quoteLiteral(tag));
    return `SET search_path TO ${[...configuredPaths, "'public'", ...schemas].join(', ')};`;
  }
}

/** Objects that call functions while they are created. */
const FUNCTION_CALLING_KINDS = ['MATERIALIZED VIEW DATA', 'INDEX'];
/** Matches the SQLSTATE codes `undefined_function` and `undefined_table`. */
const UNDEFINED_NAME_CODES = /^(?:42883|42P01)$/;
const SET_PATH = '-- first set the search_path of the function: ALTER FUNCTION … SET search_path = …;';

function getFirstStepHint({ kind }: TocEntry, code: string): string {
  // Class 23 is `integrity_constraint_violation`.
  if (code.startsWith('23')) return `${CORRECT_ROWS}\n`;
  return FUNCTION_CALLING_KINDS.includes(kind) && UNDEFINED_NAME_CODES.test(code) ? `${SET_PATH}\n` : '';
}

export const EMPTY_PATH = "SET search_path TO '';";

/** Used in place of an SQLSTATE for an object that depends on an omitted one. */
const MISSING_DEPENDENCY = 'needs';

/**
 * Refusals that say nothing against the dump: no permission (42501), a program or library that is not
 * installed (0A000, 58P01, 22023), a missing role or tablespace (42704), and objects that need one of these.
 */
const EXPECTED_CODES = /^(?:42501|0A000|58P01|22023|42704|needs)$/;

export const formatObjectCount = ({ length }: readonly string[]): string =>
  length === 1 ? 'one object' : `${length} objects`;

function appendToListInMap(listsByKey: Map<string, string[]>, key: string, value: string): void {
  listsByKey.set(key, [...(listsByKey.get(key) ?? []), value]);
}
