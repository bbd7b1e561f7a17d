import { formatCounterValue } from '#core/text/format-counter.ts';
import type { UsersDocument } from '../canton-users/document.ts';
import { ActiveContracts, type ContractSink, toNamedContract } from './active-contracts.ts';
import type { Dar, ParticipantContents } from './contents.ts';
import { parseUnassignedContracts } from './contracts.ts';
import { EVENT_TABLES, EventIndex } from './event-index.ts';
import { Topology } from './hosting.ts';
import { Journal } from './journal.ts';
import { LedgerState, STATE_TABLES } from './ledger-state.ts';
import { Selection, type SelectionOptions } from './selection.ts';
import { StoredUsers } from './stored-users.ts';
import { type Row, scanTables, type TableReaders } from './table-scan.ts';

/** Gets the large parts of an export while they are read. */
export interface ExportSink extends ContractSink {
  addDar(dar: Dar, bytes: Buffer): void;
}

export interface ReadParticipant {
  readonly contents: ParticipantContents;
  readonly users: Omit<UsersDocument, 'format' | 'at'>;
}

/**
 * Reads a participant's database in one pass over a dump's SQL, without a server. Only numbers are kept for each
 * contract. Rejects with `ParticipantUnreadable`, or like `openSql`.
 */
export async function readParticipant(
  openSql: (tables: readonly string[]) => AsyncIterable<Uint8Array>,
  options: SelectionOptions,
  sink?: ExportSink,
): Promise<ReadParticipant> {
  const state = new LedgerState();
  const topology = new Topology(state);
  const events = new EventIndex();
  const journal = new Journal(state);
  const stored = new StoredUsers();
  const others = createOtherReaders(state, sink);

  let opened: ActiveContracts | undefined;
  const openContracts = (): ActiveContracts => {
    state.requireKnownSchema();
    const selection = new Selection(state.uid, topology.listHostedParties(), options);
    return new ActiveContracts(events.selectActive(state), journal.selectActive(), selection, sink);
  };
  const readers: TableReaders = {
    ...state.readers,
    ...topology.readers,
    ...events.readers,
    ...journal.readers,
    ...stored.readers,
    ...others.readers,
    par_contracts: {
      columns: ['internal_contract_id', 'contract_id', 'instance'],
      after: [...STATE_TABLES, ...EVENT_TABLES, 'common_topology_transactions', 'par_active_contracts'],
      read: (row) => (opened ??= openContracts()).read(row),
    },
  };
  await scanTables(openSql(Object.keys(readers)), readers);

  const contracts = opened ?? openContracts();
  const participant = `PAR::${state.uid}`;
  const parties = contracts.selection.listParties();
  const resources = stored.listResources(parties.map(({ party }) => party));
  const { dars, packagesByDar, reassignments, pendingRequests } = others.found;
  const packages = new Set(dars.flatMap(({ mainPackage }) => packagesByDar.get(mainPackage) ?? mainPackage));
  const contents: ParticipantContents = {
    participant,
    schema: state.requireKnownSchema(),
    offset: state.end.offset,
    synchronizers: listSynchronizers(state, contracts),
    parties,
    leftOut: contracts.listLeftOut(),
    reassignments,
    dars,
    missingPackages: [...contracts.listPackages().difference(packages)],
    users: resources.users.length,
    hasLaterRows: contracts.events.beyondEnd + contracts.journal.beyondEnd > 0,
    pendingRequests,
    inconsistencies: contracts.listInconsistencies(),
  };
  return { contents, users: { participant, ...resources, packages: [...packages].sort() } };
}

function listSynchronizers(state: LedgerState, contracts: ActiveContracts): ParticipantContents['synchronizers'] {
  const times = state.listRecordTimes();
  return [...times.keys()].sort().map((synchronizer) => ({
    synchronizer,
    recordTime: formatCounterValue(String(times.get(synchronizer)), 'microseconds'),
    ...contracts.countOn(synchronizer),
  }));
}

type OtherRows = Pick<ParticipantContents, 'dars' | 'reassignments' | 'pendingRequests'> & {
  packagesByDar: Map<string, string[]>;
};

function createOtherReaders(
  state: LedgerState,
  sink: ExportSink | undefined,
): { readers: TableReaders; found: OtherRows } {
  const found: OtherRows = { dars: [], packagesByDar: new Map(), reassignments: [], pendingRequests: 0 };
  const readers: TableReaders = {
    par_dars: {
      columns: ['main_package_id', 'name', 'version', 'data'],
      isOptional: true,
      read: (row) => {
        const dar = {
          mainPackage: row.getText('main_package_id'),
          name: row.getText('name'),
          version: row.getText('version'),
        };
        found.dars.push(dar);
        sink?.addDar(dar, row.getBytes('data'));
      },
    },
    par_dar_packages: {
      columns: ['main_package_id', 'package_id'],
      isOptional: true,
      read: (row) =>
        found.packagesByDar.getOrInsert(row.getText('main_package_id'), []).push(row.getText('package_id')),
    },
    par_journal_requests: {
      columns: ['commit_time'],
      read: (row) => {
        if (row.findInteger('commit_time') === undefined) found.pendingRequests += 1;
      },
    },
    par_reassignments: {
      columns: [
        'reassignment_id',
        'source_synchronizer_idx',
        'target_synchronizer_idx',
        'unassignment_global_offset',
        'assignment_global_offset',
        'unassignment_data',
      ],
      after: STATE_TABLES,
      read: (row) => found.reassignments.push(...readOpenReassignment(row, state)),
    },
  };
  return { readers, found };
}

function readOpenReassignment(row: Row, state: LedgerState): ParticipantContents['reassignments'] {
  const hasHappened = (column: string) => (row.findInteger(column) ?? Number.POSITIVE_INFINITY) <= state.end.offset;
  if (!hasHappened('unassignment_global_offset') || hasHappened('assignment_global_offset')) return [];

  const data = row.findBytes('unassignment_data');
  return [
    {
      id: row.getText('reassignment_id'),
      source: state.getStaticString(row.getInteger('source_synchronizer_idx')),
      target: state.getStaticString(row.getInteger('target_synchronizer_idx')),
      contracts: data === undefined ? [] : parseUnassignedContracts(data).map(toNamedContract),
    },
  ];
}
