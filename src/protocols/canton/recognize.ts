import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { hasRows, hasTable } from '../shared/tables.ts';
import { PQS_QUERY } from './apps.ts';
import { canton } from './canton.ts';
import { NODE_TABLE } from './positions.ts';
import { isPruning, PRUNING_QUERIES } from './pruning.ts';
import { readAppSourceParticipants } from './relations.ts';
import { appReader, mediatorReader, ordererReader, participantReader, sequencerReader } from './roles.ts';
import { hasNoTables, readConfiguredGeneration } from './successors.ts';

export interface Recognized {
  readonly role: string;
  /** Null if the role has none, or if it cannot be read. */
  readonly identity: string | null;
  /** The participants that an app reads from. */
  readonly readsFrom: readonly string[];
  /** Why a backup of the database could not be verified. */
  readonly problem: string | undefined;
  /** The schemas that have a node. */
  readonly schemas: readonly string[];
  /** Whether the node has pruned its history, or has a schedule for that. */
  readonly prunes?: boolean;
  /** The serial of a mediator's or sequencer's generation. */
  readonly serial?: number | undefined;
  /** The newest block of an orderer or sequencer. */
  readonly height?: number | undefined;
  /** The sequencers to which an orderer connects. Its own is not among them. */
  readonly ordererPeers?: readonly string[];
}

/** A sequencer's database may have an orderer's rows too, so the sequencer comes first. */
const READERS = Object.entries({
  participant: participantReader,
  mediator: mediatorReader,
  sequencer: sequencerReader,
  cantonbft: ordererReader,
  app: appReader,
});

/** `where` matches nothing, and only shows that the column exists: no key is read. */
const GATEWAY_KEYS: FactQuery = {
  table: 'signing_keys',
  columns: ['user_id', 'public_key'],
  where: { private_key: [''] },
};
const GATEWAY_STORE = ['idps', 'networks', 'wallets'];

const ORDERER_PEERS: FactQuery = { table: 'ord_p2p_endpoints', columns: ['node_id'] };

export const RECOGNITION_QUERIES: readonly FactQuery[] = [
  ORDERER_PEERS,
  ...canton.positions.queries,
  ...PRUNING_QUERIES,
  GATEWAY_KEYS,
  ...GATEWAY_STORE.map((table) => ({ table, columns: ['user_id'] })),
];

/** Whether a database is that of PQS or the Wallet Gateway. The gateway's have no tables before its first start. */
export const isKnownApp = (name: string, facts: Facts): boolean =>
  hasTable(facts, PQS_QUERY.table) ||
  /^wallet[_-]gateway/.test(name) ||
  GATEWAY_STORE.every((table) => hasTable(facts, table)) ||
  hasGatewayKeys(facts);

/** Reads the answer to `GATEWAY_KEYS`. */
const hasGatewayKeys = (facts: Facts): boolean =>
  (facts[GATEWAY_KEYS.table] ?? []).some(({ status }) => status !== 'no-such-column');

const SYNCHRONIZER_DATABASE = /sequencer|mediator|cantonbft/i;

/**
 * Whether a database is a Canton node's, but has no data of any role yet. An orderer creates its tables only when its
 * sequencer is initialized, so a database without them is judged by its name.
 */
export function isUninitializedNode(name: string, facts: Facts): boolean {
  if (hasNoTables(facts)) return SYNCHRONIZER_DATABASE.test(name);
  return hasTable(facts, NODE_TABLE) && recognizeDatabase(facts) === undefined;
}

/** Tells a database's role from the answers to Canton's position queries. Undefined if it has no node's data. */
export function recognizeDatabase(facts: Facts): Recognized | undefined {
  // Only an app has an app's tables, whereas every Canton node has those of all the others.
  const [role] =
    READERS.find(([name, { marks }]) => marks.some((mark) => (name === 'app' ? hasTable : hasRows)(facts, mark))) ?? [];
  if (role === undefined) return undefined;
  const reading = canton.positions.read(role, facts);
  const { readsFrom = [] } = role === 'app' ? readAppSourceParticipants(facts) : {};
  const schemas = (facts[NODE_TABLE] ?? []).flatMap((each) => ('rows' in each && each.rows[0] ? each.schema : []));
  const serial = readConfiguredGeneration(role, facts)?.serial;
  if (reading.status !== 'known') return { role, identity: null, readsFrom, schemas, serial, problem: reading.reason };

  const block = reading.counters.find(({ unit }) => unit === 'block');
  const height = block && Number(block.value);
  const recognized = { role, identity: reading.identity, readsFrom, schemas, serial, height, problem: undefined };
  if (role === 'cantonbft') return { ...recognized, ordererPeers: readOrdererPeers(facts) };
  return isPruning(facts) ? { ...recognized, prunes: true } : recognized;
}

const readOrdererPeers = (facts: Facts): string[] =>
  (facts[ORDERER_PEERS.table] ?? [])
    .flatMap((answer) => (answer.status === 'rows' ? answer.rows : []))
    .flatMap((row) => row['node_id'] ?? []);
