import * as z from 'zod';
import type { Ingestion, PruningSchedule } from '#core/aws/probe.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import { getRowsOfAllSchemas } from '../shared/tables.ts';
import { OFFSETS_QUERY, readNewestMigrationId } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';
import { WALLETS_TABLE } from './users.ts';

// How far the apps of a participant have read, and what the participant has for them.

export const isAppRole = (role: string): boolean => role === 'app' || role === 'validator-app';

interface Component {
  readonly component: string;
  readonly role: string;
  readonly reads?: string | undefined;
}

/** The names of the participants among the components of a node's config. */
export const listParticipants = (
  components: Readonly<Record<string, { readonly role?: string | undefined }>>,
): string[] => Object.entries(components).flatMap(([name, { role = name }]) => (role === 'participant' ? name : []));

/** Each participant among a node's components, with the apps that read from it. */
export function groupAppsByParticipant<T extends Component>(components: readonly T[]): { participant: T; apps: T[] }[] {
  const apps = components.filter(({ role }) => isAppRole(role));
  return components
    .filter(({ role }) => role === 'participant')
    .map((participant) => ({
      participant,
      apps: apps.filter(({ reads = participant.component }) => reads === participant.component),
    }));
}

/** The offset of an app, or the ledger end of a participant. Undefined if the database has neither. */
export function findOffset(reading: Reading | { readonly status: 'refused' } | undefined): bigint | undefined {
  const counters = reading?.status === 'known' ? reading.counters : [];
  const counter = counters.find(({ name }) => name === 'ingested-offset' || name === 'ledger-end');
  return counter && BigInt(counter.value);
}

/**
 * The offset that an app has reached when it has nothing left to read. The ledger end also advances without a
 * transaction, and an app learns of that only from a checkpoint, which may take over a minute.
 */
export function getOffsetToReach(ledgerEnd: bigint, ingestion: Ingestion | undefined): bigint {
  const newest = BigInt(ingestion?.newestTransaction ?? ledgerEnd);
  return newest < ledgerEnd ? newest : ledgerEnd;
}

/** Each of these tables has an index on the column. */
const queryNewestOffset = (table: string): FactQuery => ({ table, columns: [], max: 'event_offset' });

/** From Canton 3.4 on. */
const CONTRACT_EVENTS = ['lapi_events_activate_contract', 'lapi_events_deactivate_contract'];
/** Also has changes of the topology, which most apps do not read. */
const UPDATES = 'lapi_update_meta';

export const SCHEDULE_TABLE = 'par_pruning_schedules';

/** The command of Canton's console that sets the schedule, also on a running participant. */
export function formatSetSchedule(schedule: PruningSchedule): string {
  const { cron, maxDurationSeconds, retentionSeconds, isInternalOnly } = schedule;
  const internal = isInternalOnly ? ', pruneInternallyOnly = true' : '';
  return `pruning.set_participant_schedule(${JSON.stringify(cron)}, ${maxDurationSeconds}.seconds, ${retentionSeconds}.seconds${internal})`;
}

// With `max`, a query has no limit of rows. Each wallet has two stores.
const STORES = { ...OFFSETS_QUERY, as: 'offsets of stores', columns: ['migration_id', 'store_id'] };
const DESCRIPTORS = { table: 'store_descriptors', as: 'ids of stores', columns: ['descriptor'], max: 'id' };
const WALLET_PARTIES = { table: WALLETS_TABLE, as: 'parties of wallets', columns: ['user_name'], max: 'user_party' };

const QUERIES: readonly FactQuery[] = [
  ...[...CONTRACT_EVENTS, UPDATES].map(queryNewestOffset),
  { table: SCHEDULE_TABLE, columns: ['cron', 'max_duration', 'retention', 'prune_internally_only'] },
  OFFSETS_QUERY,
  STORES,
  DESCRIPTORS,
  WALLET_PARTIES,
];

/** Works on the database of a participant and on that of an app. What a database lacks is left out. */
export async function queryIngestion(query: QueryFacts): Promise<Ingestion> {
  const facts = await query(QUERIES);
  return {
    newestTransaction: readNewestOffset(facts, CONTRACT_EVENTS) ?? readNewestOffset(facts, [UPDATES]),
    schedule: readSchedule(facts),
    storeOffsets: readUnlessPositionUnclear(() => readStoreOffsets(facts)),
  };
}

function readNewestOffset(facts: Facts, tables: readonly string[]): string | undefined {
  return tables
    .flatMap((table) => readUnlessPositionUnclear(() => getRowsOfAllSchemas(facts, table)) ?? [])
    .map((row) => row['event_offset'] ?? '')
    .filter((offset) => /^\d+$/.test(offset))
    .toSorted((a, b) => Number(BigInt(b) - BigInt(a)))[0];
}

/** Null if the table is empty, and undefined if it cannot be read. */
function readSchedule(facts: Facts): PruningSchedule | null | undefined {
  const answers = facts[SCHEDULE_TABLE] ?? [];
  for (const answer of answers) {
    if (answer.status !== 'rows') return undefined;
    const [row] = answer.rows;
    if (row === undefined) continue;

    return {
      schema: answer.schema,
      cron: row['cron'] ?? '',
      maxDurationSeconds: Number(row['max_duration']),
      retentionSeconds: Number(row['retention']),
      isInternalOnly: ['t', 'true'].includes(row['prune_internally_only'] ?? ''),
    };
  }
  return answers.length === 0 ? undefined : null;
}

function readStoreOffsets(facts: Facts): string[] {
  const migration = String(readNewestMigrationId(facts));
  const abandoned = readUnlessPositionUnclear(() => listAbandonedStores(facts)) ?? new Set();

  const offsets = getRowsOfAllSchemas(facts, STORES.as)
    .filter((row) => row['migration_id'] === migration && !abandoned.has(row['store_id'] ?? ''))
    .map((row) => row['last_ingested_offset'] ?? '')
    .filter((offset) => /^[0-9a-f]{18}$/.test(offset))
    .map((offset) => String(BigInt(`0x${offset}`)));
  return [...new Set(offsets)];
}

/** Source: `DbUserWalletStore.scala`. */
const WalletStore = z.object({ name: z.literal('DbUserWalletStore'), party: z.string() });

/** The ids of the stores whose party has no wallet. An offboarded user's stores keep their last offset for ever. */
function listAbandonedStores(facts: Facts): Set<string> {
  const wallets = getRowsOfAllSchemas(facts, WALLET_PARTIES.as).filter((row) => typeof row['user_name'] === 'string');
  const parties = new Set(wallets.map((row) => row['user_party']));
  // The operator always has a wallet, so an empty list shows nothing.
  if (parties.size === 0) return new Set();

  const abandoned = getRowsOfAllSchemas(facts, DESCRIPTORS.as).filter((row) => {
    const store = WalletStore.safeParse(tryParseJson(row['descriptor'] ?? '')).data;
    return store !== undefined && !parties.has(store.party);
  });
  return new Set(abandoned.map((row) => row['id'] ?? ''));
}
