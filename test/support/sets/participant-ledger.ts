import { hash } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { escapeCopy } from '#io/postgres/dumps/copy-text.ts';
import type { ParticipantContents } from '#protocols/canton/export/contents.ts';
import { encodeMessage, listNestedFields, wrapVersionedMessage } from '#protocols/canton/protobuf.ts';

// A made-up participant's ledger, with the columns that an export or a backup reads.

const digest = (text: string): string => hash('sha256', text);
export const toId = (name: string, owner = 'bank'): string => `${name}::1220${digest(owner)}`;

export const UID = toId('bank');
export const ONE = toId('one', 'one');
export const TWO = toId('two', 'two');
export const PACKAGE = digest('package');
export const TEMPLATE = 'tokens:Token.Holding:Holding';

const SYNCHRONIZERS = [ONE, TWO];
/** Numbers of `common_static_strings` and `lapi_string_interning`. */
const getIndex = (synchronizer: string): number => SYNCHRONIZERS.indexOf(synchronizer) + 1;
const PACKAGE_INDEX = 9;

const COLUMNS = {
  common_node_id: 'identifier text, namespace text',
  common_sequenced_events: 'physical_synchronizer_idx int, ts bigint',
  common_static_strings: 'id int, string text, source int',
  common_topology_transactions:
    'store_id int, transaction_type int, namespace text, identifier text, valid_from bigint, valid_until bigint, operation int, instance bytea, rejection_reason text, is_proposal bool',
  flyway_schema_history: 'version text',
  lapi_events_activate_contract:
    'event_sequential_id bigint, internal_contract_id bigint, synchronizer_id int, representative_package_id int, reassignment_counter bigint',
  lapi_events_deactivate_contract: 'event_sequential_id bigint, deactivated_event_sequential_id bigint',
  lapi_identity_provider_config:
    'identity_provider_id text, issuer text, jwks_url text, is_deactivated bool, audience text',
  lapi_ledger_end_synchronizer_index: 'synchronizer_id int, record_time bigint',
  lapi_parameters: 'ledger_end bigint, ledger_end_sequential_id bigint, participant_id text',
  lapi_party_record_annotations: 'internal_id int, name text, val text',
  lapi_party_records: 'internal_id int, party text, identity_provider_id text',
  lapi_string_interning: 'internal_id int, external_string text',
  lapi_user_annotations: 'internal_id int, name text, val text',
  lapi_user_rights: 'user_internal_id int, user_right int, for_party text',
  lapi_users: 'internal_id int, user_id text, primary_party text, is_deactivated bool, identity_provider_id text',
  par_active_contracts: 'synchronizer_idx int, contract_id bytea, change text, ts bigint',
  par_contracts: 'internal_contract_id bigint, contract_id bytea, instance bytea',
  par_dar_packages: 'main_package_id text, package_id text',
  par_dars: 'main_package_id text, name text, version text, data bytea',
  par_journal_requests: 'commit_time bigint',
  par_reassignments:
    'reassignment_id text, source_synchronizer_idx int, target_synchronizer_idx int, unassignment_global_offset bigint, assignment_global_offset bigint, unassignment_data bytea',
  par_synchronizer_connection_configs: 'synchronizer_alias text, physical_synchronizer_id text, status text',
};
type Table = keyof typeof COLUMNS;
type Value = string | number | Buffer | null;

const text = (value: string): Buffer => Buffer.from(value);
const repeat = (field: number, values: readonly Buffer[]) => values.map((value) => [field, value] as const);

export interface Holding {
  readonly signatories: readonly string[];
  readonly observers?: readonly string[];
  /** The signatories that maintain its key. */
  readonly maintainers?: readonly string[];
  readonly synchronizer?: string;
  readonly argument?: Buffer;
  /** Default: `TEMPLATE`. */
  readonly template?: string;
}

export interface Created {
  readonly id: string;
  readonly blob: Buffer;
  readonly internalId: number;
  readonly event: number;
  readonly synchronizer: string;
}

interface HostOptions {
  readonly hosts?: readonly string[];
  readonly store?: number;
  readonly version?: 30 | 31;
  readonly keys?: readonly Buffer[];
  /** Default: 3. */
  readonly serial?: number;
  readonly validFrom?: number;
  readonly validUntil?: number;
  readonly isProposal?: boolean;
  readonly isRemoval?: boolean;
}

/** The topology store of the first generation of a synchronizer, and of the second one of `ONE`. */
export const getStore = (synchronizer: string): number => 10 + getIndex(synchronizer);
export const SUCCESSOR_STORE = 20;

export class ParticipantLedger {
  readonly rows = Object.fromEntries(Object.keys(COLUMNS).map((table) => [table, []])) as unknown as Record<
    Table,
    Value[][]
  >;
  /** The number of the last event, which is also its offset. */
  #event = 0;
  readonly #start: number;
  readonly #uid: string;

  /** `now`: about the record time of its events. */
  constructor(now: Date, uid = UID) {
    this.#uid = uid;
    this.#start = (now.getTime() - 60_000) * 1000;
    const { rows } = this;
    rows.common_node_id.push(uid.split('::'));
    rows.flyway_schema_history.push(['5.0'], ['8.0'], [null]);
    for (const synchronizer of SYNCHRONIZERS) {
      rows.common_static_strings.push(
        [getIndex(synchronizer), synchronizer, 1],
        [getStore(synchronizer), `${synchronizer}::38-0`, 3],
      );
      rows.lapi_string_interning.push([getIndex(synchronizer), `d|${synchronizer}`]);
    }
    rows.common_static_strings.push([SUCCESSOR_STORE, `${ONE}::38-1`, 3], [30, 'Authorized', 3]);
    rows.lapi_string_interning.push([PACKAGE_INDEX, `i|${PACKAGE}`]);
    rows.par_dars.push([PACKAGE, 'tokens', '1.0.0', text('the DAR')]);
    rows.par_dar_packages.push([PACKAGE, PACKAGE]);
    rows.par_synchronizer_connection_configs.push(['one', `${ONE}::38-0`, 'A']);
  }

  host(party: string, options: HostOptions = {}): this {
    const { hosts = [this.#uid], version = 31, keys } = options;
    const participants = hosts.map((host) => encodeMessage([1, text(host)], [2, 2n]));
    const signing = keys && encodeMessage(...repeat(1, keys), [2, 1n]);
    const mapping = encodeMessage([1, text(party)], [2, 1n], ...repeat(3, participants), [
      version === 30 ? 6 : 4,
      signing,
    ]);
    return this.#addTopology(party, 9, encodeMessage([9, mapping]), options);
  }

  /** The deprecated way to give a party its keys. */
  mapToKeys(party: string, keys: readonly Buffer[]): this {
    const mapping = encodeMessage([1, text(party)], [3, 2n], ...repeat(4, keys));
    return this.#addTopology(party, 18, encodeMessage([16, mapping]), { version: 30 });
  }

  /** `codes`: the kinds of mappings that the key may sign. Default: all. */
  delegate(namespace: string, key: Buffer, codes?: readonly number[], options: HostOptions = {}): this {
    const mapping = encodeMessage([1, text(namespace)], [2, key], [6, codes && encodeMessage([1, Buffer.from(codes)])]);
    return this.#addTopology(`::${namespace}`, 1, encodeMessage([1, mapping]), options);
  }

  decentralize(namespace: string, threshold: number, owners: readonly string[]): this {
    const mapping = encodeMessage([1, text(namespace)], [2, BigInt(threshold)], ...repeat(3, owners.map(text)));
    return this.#addTopology(`::${namespace}`, 3, encodeMessage([3, mapping]), {});
  }

  vet(participant: string, packages: readonly string[], options: HostOptions = {}): this {
    const vetted = packages.map((id) => encodeMessage([1, text(id)]));
    const mapping = encodeMessage([1, text(participant)], ...repeat(4, vetted));
    return this.#addTopology(participant, 8, encodeMessage([8, mapping]), options);
  }

  create({ signatories, observers = [], maintainers, synchronizer = ONE, argument, template }: Holding): Created {
    const [packageName = '', module = '', entity = ''] = (template ?? TEMPLATE).split(':');
    const internalId = this.#event + 1;
    const id = `00${digest(`contract ${internalId}`)}ca121220${digest(`suffix ${internalId}`)}`;
    const instance = encodeMessage(
      [1, Buffer.from(id, 'hex')],
      [2, text(packageName)],
      [3, encodeMessage([1, text(PACKAGE)], ...repeat(2, module.split('.').map(text)), [3, text(entity)])],
      [4, argument],
      ...repeat(5, signatories.map(text)),
      ...repeat(6, observers.map(text)),
      [1001, maintainers && encodeMessage(...repeat(2, maintainers.map(text)))],
    );
    const blob = encodeMessage([1, text('2.1')], [2, instance]);
    this.rows.par_contracts.push([internalId, Buffer.from(id, 'hex'), blob]);
    return this.assign({ id, blob, internalId }, synchronizer, null);
  }

  assign(contract: Omit<Created, 'event' | 'synchronizer'>, synchronizer: string, counter: number | null): Created {
    const event = ++this.#event;
    this.rows.lapi_events_activate_contract.push([
      event,
      contract.internalId,
      getIndex(synchronizer),
      PACKAGE_INDEX,
      counter,
    ]);
    this.#addToJournal({ ...contract, event, synchronizer }, 'activation');
    return { ...contract, event, synchronizer };
  }

  archive(contract: Created): void {
    this.rows.lapi_events_deactivate_contract.push([++this.#event, contract.event]);
    this.#addToJournal(contract, 'deactivation');
  }

  /** Starts a reassignment to `TWO` that never ends. */
  unassign(contract: Created): void {
    this.archive(contract);
    const data = wrapVersionedMessage(encodeMessage([2, encodeMessage([1, contract.blob])]));
    this.rows.par_reassignments.push(['0012', getIndex(contract.synchronizer), getIndex(TWO), this.#event, null, data]);
  }

  /** Moves the ledger end to the last event, and returns its offset. */
  commit(): number {
    const time = this.#start + this.#event;
    this.rows.lapi_parameters = [[this.#event, this.#event, this.#uid]];
    this.rows.lapi_ledger_end_synchronizer_index = SYNCHRONIZERS.map((each) => [getIndex(each), time]);
    this.rows.common_sequenced_events = [[getStore(ONE), time]];
    return this.#event;
  }

  /** A plain dump, which `psql` can load. */
  toSql(): string {
    return [
      '--\n-- PostgreSQL database dump\n--\n',
      this.formatTables(),
      this.formatRows(),
      '--\n-- PostgreSQL database dump complete\n--\n',
    ].join('\n');
  }

  formatTables(): string {
    return Object.entries(COLUMNS)
      .map(([table, columns]) => `CREATE TABLE public.${table} (${columns});\n`)
      .join('');
  }

  formatRows(): string {
    const formatValue = (value: Value): string =>
      escapeCopy(Buffer.isBuffer(value) ? `\\x${value.toString('hex')}` : (value?.toString() ?? null));
    return Object.entries(this.rows)
      .map(([table, rows]) => {
        const names = COLUMNS[table as Table].replaceAll(/ \w+(?=,|$)/g, '');
        const lines = rows.map((row) => `${row.map(formatValue).join('\t')}\n`);
        return `COPY public.${table} (${names}) FROM stdin;\n${lines.join('')}\\.\n`;
      })
      .join('\n');
  }

  #addToJournal({ id, synchronizer }: Created, change: string): void {
    this.rows.par_active_contracts.push([
      getIndex(synchronizer),
      Buffer.from(id, 'hex'),
      change,
      this.#start + this.#event,
    ]);
  }

  #addTopology(party: string, type: number, mapping: Buffer, options: HostOptions): this {
    const { store = getStore(ONE), version = 31, serial = 3, validFrom = 1, validUntil = null } = options;
    const transaction = encodeMessage(
      [1, encodeMessage([1, 1n], [2, BigInt(serial)], [3, mapping])],
      [2, BigInt(version)],
    );
    const instance = wrapVersionedMessage(encodeMessage([1, transaction]));
    const [identifier = '', namespace = ''] = party.split('::');
    const operation = options.isRemoval ? 2 : 1;
    const proposal = options.isProposal ? 't' : 'f';
    this.rows.common_topology_transactions.push([
      store,
      type,
      namespace,
      identifier,
      validFrom,
      validUntil,
      operation,
      instance,
      null,
      proposal,
    ]);
    return this;
  }
}

export interface ImportedContract {
  readonly id: string;
  readonly blob: string;
  readonly representativePackage: string;
  readonly synchronizer: string;
  readonly counter: number;
  readonly version: number;
}

/** The fields that Canton's import reads, sorted by id. It leaves out the empty records of Canton's own export. */
export const parseImportFile = (file: Buffer): ImportedContract[] => parseImportRecords(gunzipSync(file));

export function parseImportRecords(bytes: Buffer): ImportedContract[] {
  const reader = new BinaryReader(bytes);
  const found: ImportedContract[] = [];
  while (reader.pos < reader.len) {
    const record = Buffer.from(reader.bytes());
    const [active] = listNestedFields(record, [1, 1]);
    if (active === undefined || active.length === 0) continue;

    const read = (path: readonly number[], encoding?: 'hex') =>
      listNestedFields(active, path)[0]?.toString(encoding) ?? '';
    found.push({
      id: read([1, 3]),
      blob: read([1, 7], 'hex'),
      representativePackage: read([1, 15]),
      synchronizer: read([2]),
      counter: readInteger(active, 3),
      version: readInteger(record, 2),
    });
  }
  return found.toSorted((a, b) => a.id.localeCompare(b.id));
}

function readInteger(message: Buffer, field: number): number {
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    if (number === field) return reader.uint32();
    reader.skip(type, number);
  }
  return 0;
}

/** What an export has read of a participant that is at the offset 10, and at `time` on both synchronizers. */
export const buildContents = (time: Date, changes: Partial<ParticipantContents> = {}): ParticipantContents => ({
  participant: `PAR::${UID}`,
  schema: '8.0',
  offset: 10,
  synchronizers: SYNCHRONIZERS.map((synchronizer) => ({
    synchronizer,
    recordTime: time.toISOString(),
    active: 1,
    exported: 1,
    possiblyOutdated: 0,
  })),
  parties: [],
  leftOut: { importedBySplice: 0, ofOtherParties: 0, spent: [] },
  reassignments: [],
  dars: [],
  missingPackages: [],
  users: 0,
  hasLaterRows: false,
  pendingRequests: 0,
  inconsistencies: [],
  ...changes,
});
