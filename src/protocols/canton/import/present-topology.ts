import { type Hosting, parseHosting } from '../export/hosting.ts';
import { LedgerState } from '../export/ledger-state.ts';
import { type Row, scanTables } from '../export/table-scan.ts';
import {
  getUid,
  isInForce,
  PARTY_TO_PARTICIPANT,
  parseTransaction,
  REPLACE,
  TopologyStores,
} from '../export/topology-stores.ts';

/** Values of `transaction_type`. Each is also the mapping's field in a transaction. */
const NAMESPACE_DELEGATION = 1;
const DECENTRALIZED_NAMESPACE = 3;
const VETTED_PACKAGES = 8;

/** The last protocol version whose topology transactions have the format 30. */
const LAST_PROTOCOL_OF_FORMAT_30 = 36;

export interface PastHosting extends Hosting {
  readonly isRemoval: boolean;
}

/** What a synchronizer has now, as the new participant has received it. */
export interface SynchronizerTopology {
  readonly synchronizer: string;
  /** Of a new topology transaction. */
  readonly format: 30 | 31;
  /** By party, and then by serial. */
  readonly hostings: Map<string, Map<number, PastHosting>>;
  /** By namespace: each `SigningPublicKey` that may authorize the hosting of its parties. */
  readonly delegations: Map<string, Buffer[]>;
  /** By decentralized namespace: the namespaces of its owners, and how many must sign. */
  readonly owners: Map<string, { readonly threshold: number; readonly namespaces: readonly string[] }>;
  /** The last transaction in which the old participant has vetted packages. It has their ids as text. */
  vetting?: { readonly serial: number; readonly instance: Buffer };
}

export interface PresentTopology {
  readonly participant: string;
  readonly schema: string;
  readonly synchronizers: readonly SynchronizerTopology[];
}

interface Wanted {
  readonly oldParticipant: string;
  readonly parties: ReadonlySet<string>;
  readonly namespaces: ReadonlySet<string>;
}

type OpenSql = (tables: readonly string[]) => Promise<AsyncIterable<Uint8Array>>;

export const getNamespace = (id: string): string => id.slice(id.lastIndexOf('::') + '::'.length);

/**
 * Reads the topology of these parties from the new participant's database, which has that of the whole network. It
 * reads no table with private keys. Rejects with `ParticipantUnreadable`, or like `openSql`.
 */
export async function readPresentTopology(
  openSql: OpenSql,
  oldParticipant: string,
  parties: readonly string[],
): Promise<PresentTopology> {
  const wanted: Wanted = { oldParticipant, parties: new Set(parties), namespaces: new Set(parties.map(getNamespace)) };
  const first = await scanTopology(openSql, wanted);

  // A second pass is cheaper than keeping the keys of every namespace for the rare decentralized party.
  const owners = first.synchronizers.flatMap((each) => [...each.owners.values()].flatMap((one) => one.namespaces));
  const namespaces = wanted.namespaces.union(new Set(owners));
  return namespaces.size === wanted.namespaces.size ? first : scanTopology(openSql, { ...wanted, namespaces });
}

async function scanTopology(openSql: OpenSql, wanted: Wanted): Promise<PresentTopology> {
  const state = new LedgerState();
  const stores = new TopologyStores<SynchronizerTopology>(
    state,
    ({ id, synchronizer }) => ({
      synchronizer,
      format: Number.parseInt(getNamespace(id), 10) <= LAST_PROTOCOL_OF_FORMAT_30 ? 30 : 31,
      hostings: new Map(),
      delegations: new Map(),
      owners: new Map(),
    }),
    (store, row) => readRow(store, row, wanted),
  );

  const readers = { ...state.readers, ...stores.readers };
  await scanTables(await openSql(Object.keys(readers)), readers);
  return { participant: `PAR::${state.uid}`, schema: state.requireKnownSchema(), synchronizers: stores.listCurrent() };
}

function readRow(store: SynchronizerTopology, row: Row, { oldParticipant, parties, namespaces }: Wanted): void {
  const type = row.getInteger('transaction_type');
  const isRemoval = row.getInteger('operation') !== REPLACE;

  if (type === PARTY_TO_PARTICIPANT && parties.has(getUid(row))) {
    const hosting = parseHosting(store.synchronizer, row.getBytes('instance'));
    store.hostings.getOrInsert(getUid(row), new Map()).set(hosting.serial, { ...hosting, isRemoval });
  }

  if (type === VETTED_PACKAGES && !isRemoval && `PAR::${getUid(row)}` === oldParticipant) {
    const instance = row.getBytes('instance');
    const { serial } = parseTransaction(instance);
    if (serial > (store.vetting?.serial ?? 0)) store.vetting = { serial, instance };
  }

  const isAboutKeys = type === NAMESPACE_DELEGATION || type === DECENTRALIZED_NAMESPACE;
  if (isAboutKeys && isInForce(row) && namespaces.has(row.getText('namespace'))) readNamespace(store, type, row);
}

function readNamespace(store: SynchronizerTopology, type: number, row: Row): void {
  const namespace = row.getText('namespace');
  const mapping = parseTransaction(row.getBytes('instance')).mapping.getMessage(type);
  if (type === DECENTRALIZED_NAMESPACE) {
    store.owners.set(namespace, { threshold: mapping.getInteger(2), namespaces: mapping.listTexts(3) });
    return;
  }

  // `can_sign_specific_mapings` has a packed list of codes, each of one byte.
  const [restriction] = mapping.listMessages(6);
  const codes = restriction && Buffer.from(restriction.listTexts(1, 'latin1').join(''), 'latin1');
  if (codes?.includes(PARTY_TO_PARTICIPANT) !== false)
    store.delegations.getOrInsert(namespace, []).push(mapping.getBytes(2));
}
