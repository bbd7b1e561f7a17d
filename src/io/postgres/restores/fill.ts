import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { WantedEntry } from '../dumps/archive-part.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  isThereAlready,
  ownerStatements,
  roleIn,
  rolesNamed,
  statementsIn,
  titleOf,
  titleOfProperty,
  withoutSecrets,
} from '../dumps/entry-sql.ts';
import { ObjectRefused } from '../errors.ts';
import { identifier } from '../quote.ts';
import { type DumpedDatabase, isOfDatabase, renamed } from '../servers/database-form.ts';
import { type ServerFacts, tablespaceMissing } from '../servers/facts.ts';
import type { Attempts, Refusal } from '../sessions/attempts.ts';
import { literal } from '../sessions/session.ts';
import { grantsIn, heirOf, remake, roleMissing, withRights } from './remake.ts';

/** Who creates the objects in a database, and who will own them. */
interface Makers {
  readonly facts: Pick<ServerFacts, 'superuser' | 'roles' | 'tablespaces' | 'user' | 'version'>;
  /** Owner of objects that are given to nobody else. */
  readonly creator: string;
  /** The dumped database; `owner` is the owner of the new one. */
  readonly dumped: DumpedDatabase | undefined;
  readonly owner: string;
  /** The database's tablespace. */
  readonly tablespace: string;
  /** Major version of the `pg_dump` that made the dump. */
  readonly dumpedBy: number;
}

/** Created last, one by one: no rows need these objects, so each can be refused without affecting others. */
const LAST = [
  ...['ACL', 'DEFAULT ACL', 'COMMENT', 'SECURITY LABEL', 'POLICY', 'MATERIALIZED VIEW DATA'],
  ...['PUBLICATION', 'PUBLICATION TABLE', 'PUBLICATION TABLES IN SCHEMA', 'SUBSCRIPTION', 'SUBSCRIPTION TABLE'],
  'EVENT TRIGGER',
];
const SETTINGS = ['ENCODING', 'STDSTRINGS', 'SEARCHPATH'];
/** Not reported separately if their object is left out. */
const ASIDES = ['ACL', 'COMMENT', 'SECURITY LABEL'];

type Part = 'settings' | 'first' | 'rows' | 'last' | 'database';

function partOf(entry: TocEntry): Part {
  const { kind, section } = entry;
  if (SETTINGS.includes(kind)) return 'settings';
  if (isOfDatabase(entry)) return 'database';
  if (LAST.includes(kind)) return 'last';
  return section === 'before' && !kind.startsWith('BLOB') ? 'first' : 'rows';
}

/**
 * Fills an empty database from a dump's table of contents. Objects without rows are created one by one through
 * `attempts`. If the server refuses one, it is left out and reported, with everything that needs it. Only objects that
 * rows need must not be refused.
 */
export class Filling {
  readonly leftOut: LeftOut[] = [];
  /** Entries that were left out, with their titles. */
  private readonly gone = new Map<number, string>();
  private readonly entries: readonly TocEntry[];
  private readonly attempts: Attempts;
  private readonly makers: Makers;
  /** Statements for objects that could not be given to their owner, by owner. */
  private readonly ownerless = new Map<string, string[]>();
  /** Statements for objects that are not in their original tablespace, by tablespace. */
  private readonly displaced = new Map<string, string[]>();
  /** Permissions of missing roles. */
  private readonly ungranted = new Map<string, string[]>();

  constructor(entries: readonly TocEntry[], attempts: Attempts, makers: Makers) {
    this.entries = entries;
    this.attempts = attempts;
    this.makers = makers;
  }

  /**
   * Creates schemas, extensions, types, functions and tables. Rejects with `ObjectRefused` if rows need a refused one.
   */
  async first(): Promise<void> {
    for (const entry of this.of('first')) {
      if (!isThereAlready(entry)) {
        const refusal = this.need(entry) ?? (await this.make(entry));
        if (refusal !== undefined) {
          this.leaveOut(entry, refusal);
          continue;
        }
      }
      if (this.makers.facts.superuser) await this.give(entry);
    }
  }

  /**
   * Creates one object. Columns and checks of tables may call functions that use names without a schema, so a second
   * attempt sets a search_path.
   */
  private async make(entry: TocEntry): Promise<Refusal | undefined> {
    const sql = `${this.storage(entry)}${entry.sql}`;
    const refusal = await this.attempts.run(sql);
    const path = this.callsFunctions(entry) ? this.functionPath() : undefined;
    if (refusal === undefined || path === undefined) return refusal;
    return this.attempts.run(`${path}\n${sql}${EMPTY_PATH}`);
  }

  /** The entries for `pg_restore`: the rows, and what checks them. */
  rows(): WantedEntry[] {
    const path = this.functionPath();
    const wanted: WantedEntry[] = [];
    for (const entry of this.entries) {
      const part = partOf(entry);
      if ((part !== 'settings' && part !== 'rows') || this.isLast(entry)) continue;
      const refusal = this.need(entry);
      if (refusal !== undefined) {
        this.leaveOut(entry, refusal);
        continue;
      }
      const lies = this.keepsTablespace(entry) ? {} : { defaultTablespace: true };
      if (path === undefined) wanted.push({ entry, ...lies });
      else if (entry.kind === 'SEARCHPATH') wanted.push({ entry, sql: `${path}\n` });
      else if (entry.section !== 'after') wanted.push({ entry });
      else wanted.push({ entry, ...lies, first: `${this.callsFunctions(entry) ? path : EMPTY_PATH}\n` });
    }
    return wanted;
  }

  /** Creates permissions, owners, comments, publications and the like. */
  async last(): Promise<void> {
    const last = this.entries.filter((entry) => this.isLast(entry));
    const ofSchemas = last.filter(({ kind, tag }) => kind === 'ACL' && tag.startsWith('SCHEMA '));
    await this.openPublic();
    // The new owner of an object needs permission to create objects in its schema.
    for (const entry of ofSchemas) await this.grant(entry);
    for (const entry of this.entries) {
      const made = partOf(entry) === 'rows' || (partOf(entry) === 'first' && !this.makers.facts.superuser);
      if (made && !this.gone.has(entry.id)) await this.give(entry);
    }
    // Event triggers come last, because they would fire for later objects.
    const triggers = last.filter(({ kind }) => kind === 'EVENT TRIGGER');
    for (const entry of [
      ...last.filter((each) => !ofSchemas.includes(each) && !triggers.includes(each)),
      ...triggers,
    ]) {
      if (entry.kind.endsWith('ACL')) await this.grant(entry);
      else await this.makeLast(entry);
    }
  }

  /**
   * A dump has only the permissions that a new database lacks. Up to version 14, everybody could create objects in the
   * schema `public` of a new database.
   */
  private async openPublic(): Promise<void> {
    if (this.makers.dumpedBy >= 15 || this.makers.facts.version < 15) return;
    const make = 'GRANT CREATE ON SCHEMA public TO PUBLIC;';
    const refusal = await this.attempts.run(make);
    if (refusal !== undefined) this.leftOut.push({ what: 'ACL SCHEMA public', why: refusal.why, make });
  }

  /** Gives `database` the settings and permissions of the dumped one. `as` is its final name. */
  async settle(database: string, as: string): Promise<void> {
    const { dumped, facts } = this.makers;
    if (dumped === undefined) return;
    for (const statement of dumped.statements) {
      const make = renamed(statement, dumped, as);
      const role = roleIn(statement);
      if (role !== undefined && !facts.roles.has(role)) {
        if (!statement.startsWith('REVOKE')) push(this.ungranted, role, make);
        continue;
      }
      const refusal = await this.attempts.run(renamed(statement, dumped, database));
      if (refusal !== undefined) this.leftOut.push({ what: titleOfProperty(statement), why: refusal.why, make });
    }
  }

  private of(part: Part): TocEntry[] {
    return this.entries.filter((entry) => partOf(entry) === part);
  }

  /**
   * Whether an entry is created last. From version 17 on, functions of an index cannot use names without a schema,
   * whatever `search_path` is. Such an index may be refused, and the rows must not wait for it.
   */
  private isLast(entry: TocEntry): boolean {
    if (partOf(entry) === 'last') return true;
    if (entry.kind !== 'INDEX' || !this.callsFunctions(entry)) return false;
    return !this.entries.some((other) => partOf(other) === 'rows' && other.needs.includes(entry.id));
  }

  private async makeLast(entry: TocEntry): Promise<void> {
    const path = CALLING.includes(entry.kind) ? this.functionPath() : undefined;
    const sql = path === undefined ? entry.sql : `${this.storage(entry)}${path}\n${entry.sql}${EMPTY_PATH}`;
    const refusal = this.need(entry) ?? (isThereAlready(entry) ? undefined : await this.attempts.run(sql));
    if (refusal === undefined) await this.give(entry);
    else this.leaveOut(entry, refusal, true);
  }

  /** Runs the statements one by one, because each may name a missing role. */
  private async grant(entry: TocEntry): Promise<void> {
    if (this.need(entry) !== undefined) return;
    for (const statement of grantsIn(entry, this.entries)) {
      const role = roleIn(statement);
      if (role !== undefined && !this.makers.facts.roles.has(role)) {
        if (!statement.startsWith('REVOKE')) push(this.ungranted, role, statement);
        continue;
      }
      const refusal = await this.attempts.run(statement);
      if (refusal !== undefined) this.leftOut.push({ what: titleOf(entry), why: refusal.why, make: statement });
    }
  }

  /** Gives an entry's objects to their original owner. */
  private async give(entry: TocEntry): Promise<void> {
    const { owner } = entry;
    const heir = heirOf(owner, this.makers);
    // The schema `public` exists already and has an owner. Up to version 14, that was a superuser.
    const found = isThereAlready(entry);
    if (owner === '' || (heir === this.makers.creator && !found)) return;
    if (found && !this.makers.facts.superuser && this.makers.facts.roles.get(heir)?.superuser === true) return;
    const isAllowed = this.makers.facts.roles.get(heir)?.within === true;
    const refused: string[] = [];
    for (const statement of ownerStatements(entry, heir)) {
      if (!isAllowed || (await this.attempts.run(statement)) !== undefined) refused.push(statement);
    }
    for (const statement of withRights(refused, entry, this.entries)) push(this.ownerless, owner, statement);
  }

  /**
   * Adds objects in another tablespace or with another owner to `leftOut`, and before everything else the missing roles.
   * Call it last.
   */
  reportRest(): void {
    const { facts, creator } = this.makers;
    for (const [role, statements] of this.ownerless) {
      const why = facts.roles.has(role) ? `${creator} may not give it to ${role}` : `this server has no role ${role}`;
      const what = `${role} as the owner of ${count(statements)}`;
      this.leftOut.push({ what, why: `${why}; ${creator} owns it now`, make: statements.join('\n') });
    }
    for (const [name, statements] of this.displaced) {
      const { why, make: allow } = tablespaceMissing(facts, name);
      const make = `${allow}\n${statements.join('\n')}`;
      this.leftOut.push({ what: `the tablespace ${name} of ${count(statements)}`, why, make });
    }
    for (const [role, statements] of this.ungranted) {
      const make = statements.join('\n');
      this.leftOut.push({ what: `permissions of ${role}`, why: `this server has no role ${role}`, make });
    }
    const named = this.leftOut.flatMap(({ make }) => statementsIn(make)).flatMap(rolesNamed);
    const absent = [...new Set(named)].filter((role) => !facts.roles.has(role));
    this.leftOut.unshift(...absent.map((role) => roleMissing(role, 'this server does not have it')));
  }

  /** The reason if an entry needs one that was left out. */
  private need({ needs }: TocEntry): Refusal | undefined {
    const missing = needs.find((id) => this.gone.has(id));
    return missing === undefined
      ? undefined
      : { code: NEEDS, why: `it needs ${this.gone.get(missing)}, which is left out too` };
  }

  private leaveOut(entry: TocEntry, { code, why }: Refusal, always = false): void {
    const title = titleOf(entry);
    const held = this.entries.find(({ section, needs }) => section === 'rows' && needs.includes(entry.id));
    if (held !== undefined || (!always && !EXCUSED.test(code)))
      throw new ObjectRefused(title, why, withoutSecrets(entry), this.makers.facts.superuser);
    this.gone.set(entry.id, title);
    if (ASIDES.includes(entry.kind) && code === NEEDS) return;
    const hint = CALLING.includes(entry.kind) && UNKNOWN_NAME.test(code) ? `${SET_PATH}\n` : '';
    this.leftOut.push({ what: title, why, make: hint + remake(entry, this.entries, heirOf(entry.owner, this.makers)) });
  }

  private storage(entry: TocEntry): string {
    const { tablespace, accessMethod, kind } = entry;
    if (!['TABLE', 'MATERIALIZED VIEW', 'INDEX'].includes(kind)) return '';
    const lies = this.keepsTablespace(entry) ? (tablespace ?? '') : '';
    const method = accessMethod ? `SET default_table_access_method = ${identifier(accessMethod)};\n` : '';
    return `SET default_tablespace = ${literal(lies)};\n${method}`;
  }

  /** Whether an entry can keep its tablespace. If not, records that. */
  private keepsTablespace({ tablespace, kind, schema, tag }: TocEntry): boolean {
    const { facts, tablespace: own } = this.makers;
    if (tablespace === null || tablespace === '' || tablespace === own || facts.tablespaces.get(tablespace) === true)
      return true;
    // The last word of a constraint's tag is the name of its index.
    const [what, name] = kind === 'CONSTRAINT' ? ['INDEX', tag.split(' ').at(-1) ?? ''] : [kind, tag];
    const moved = `ALTER ${what} ${identifier(schema)}.${identifier(name)} SET TABLESPACE ${identifier(tablespace)};`;
    push(this.displaced, tablespace, moved);
    return false;
  }

  private callsFunctions({ needs }: TocEntry): boolean {
    return this.entries.some(({ id, kind }) => kind === 'FUNCTION' && needs.includes(id));
  }

  /** The search_path for functions that use names without a schema. Undefined if the dump has no function. */
  private functionPath(): string | undefined {
    if (!this.entries.some(({ kind }) => kind === 'FUNCTION')) return undefined;
    const own = /^ALTER DATABASE .* SET search_path TO (.*);$/s;
    const given = this.makers.dumped?.statements.flatMap((statement) => own.exec(statement)?.[1] ?? []) ?? [];
    const schemas = this.entries.filter(({ kind }) => kind === 'SCHEMA').map(({ tag }) => literal(tag));
    return `SET search_path TO ${[...given, "'public'", ...schemas].join(', ')};`;
  }
}

/** Objects that call functions while they are created. */
const CALLING = ['MATERIALIZED VIEW DATA', 'INDEX'];
/** `undefined_function`, `undefined_table`. */
const UNKNOWN_NAME = /^(?:42883|42P01)$/;
const SET_PATH = '-- first set the search_path of the function: ALTER FUNCTION … SET search_path = …;';

const EMPTY_PATH = "SET search_path TO '';";

/** Our own code for objects that need a missing one. */
const NEEDS = 'needs';

/**
 * Codes for which an object is left out, if no rows need it: no permission (42501), a program or library that is not
 * installed (0A000, 58P01, 22023), a missing role or tablespace (42704), and objects that need one of these.
 */
const EXCUSED = /^(?:42501|0A000|58P01|22023|42704|needs)$/;

export const count = ({ length }: readonly string[]): string => (length === 1 ? 'one object' : `${length} objects`);

function push(to: Map<string, string[]>, key: string, value: string): void {
  to.set(key, [...(to.get(key) ?? []), value]);
}
