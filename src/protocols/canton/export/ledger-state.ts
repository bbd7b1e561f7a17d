import type { Facts } from '#core/sets/facts.ts';
import { readSchemaVersion, VERSION_QUERIES } from '../schema.ts';
import { ParticipantUnreadable } from './errors.ts';
import type { TableReaders } from './table-scan.ts';

/** The schemas of Canton 3.5 to 3.8. Unlike a check, an export must not guess what a newer one means. */
const KNOWN_SCHEMAS = /^[5-8](?:\.\d+)*$/;

export const STATE_TABLES: readonly string[] = [
  'common_node_id',
  'common_static_strings',
  'flyway_schema_history',
  'lapi_ledger_end_synchronizer_index',
  'lapi_parameters',
  'lapi_string_interning',
];

export interface LedgerEnd {
  readonly offset: number;
  /** Events with a higher number are not part of the ledger yet. */
  readonly lastEvent: number;
}

/** Whose database this is, how far its ledger goes, and the strings that its other tables refer to by number. */
export class LedgerState {
  readonly #staticStrings = new Map<number, string>();
  readonly #interned = new Map<number, string>();
  readonly #recordTimes = new Map<number, number>();
  readonly #migrations: { readonly schema: string; readonly version: string | null }[] = [];
  #node: { readonly uid: string; readonly schema: string } | undefined;
  #end: LedgerEnd | undefined;

  readonly readers: TableReaders = {
    common_node_id: {
      columns: ['identifier', 'namespace'],
      read: (row) => {
        this.#node = { uid: `${row.getText('identifier')}::${row.getText('namespace')}`, schema: row.schema };
      },
    },
    common_static_strings: {
      columns: ['id', 'string'],
      read: (row) => this.#staticStrings.set(row.getInteger('id'), row.getText('string')),
    },
    flyway_schema_history: {
      columns: ['version'],
      isShared: true,
      read: (row) => this.#migrations.push({ schema: row.schema, version: row.findText('version') ?? null }),
    },
    lapi_ledger_end_synchronizer_index: {
      columns: ['synchronizer_id', 'record_time'],
      read: (row) => this.#recordTimes.set(row.getInteger('synchronizer_id'), row.getInteger('record_time')),
    },
    lapi_parameters: {
      columns: ['ledger_end', 'ledger_end_sequential_id'],
      read: (row) => {
        const offset = row.findInteger('ledger_end');
        if (offset !== undefined) this.#end = { offset, lastEvent: row.getInteger('ledger_end_sequential_id') };
      },
    },
    lapi_string_interning: {
      columns: ['internal_id', 'external_string'],
      read: (row) => {
        // Only synchronizers and packages are needed. The table also has every party of the network.
        const [, text] = /^[di]\|(.*)/.exec(row.getText('external_string')) ?? [];
        if (text !== undefined) this.#interned.set(row.getInteger('internal_id'), text);
      },
    },
  };

  /** `name::namespace`, which is also the participant's own party. */
  get uid(): string {
    return this.#requireNode().uid;
  }

  get end(): LedgerEnd {
    if (this.#end === undefined) throw new ParticipantUnreadable('it has no ledger of a participant', OTHER_DATABASE);
    return this.#end;
  }

  /** By synchronizer: the time of the ledger end, in microseconds since 1970. */
  listRecordTimes(): Map<string, number> {
    return new Map([...this.#recordTimes].map(([id, time]) => [this.getInterned(id), time]));
  }

  getInterned(id: number): string {
    const text = this.#interned.get(id);
    if (text === undefined) throw new ParticipantUnreadable(`lapi_string_interning lacks the string ${id}`);
    return text;
  }

  getStaticString(id: number): string {
    const text = this.#staticStrings.get(id);
    if (text === undefined) throw new ParticipantUnreadable(`common_static_strings lacks the string ${id}`);
    return text;
  }

  requireKnownSchema(): string {
    const { schema } = this.#requireNode();
    const rows = this.#migrations.filter((each) => each.schema === schema);
    const facts: Facts = Object.fromEntries(
      VERSION_QUERIES.map(({ table, as = table }) => [as, [{ schema, status: 'rows', rows }]]),
    );
    const version = readSchemaVersion(facts) ?? 'none';
    if (!KNOWN_SCHEMAS.test(version)) throw new ParticipantUnreadable(`its schema has the unknown version ${version}`);
    return version;
  }

  #requireNode(): { readonly uid: string; readonly schema: string } {
    if (this.#node === undefined) throw new ParticipantUnreadable('it has no identity of a node', OTHER_DATABASE);
    return this.#node;
  }
}

const OTHER_DATABASE = 'Give the database with which the participant has run.';
