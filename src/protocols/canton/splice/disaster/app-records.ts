import * as z from 'zod';
import type { UserParty } from '#core/aws/probe.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { DumpedRow } from '#io/postgres/dumped-rows.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { WALLETS_TABLE } from '../../users.ts';
import type { SpliceNode } from '../schema.ts';

/** What the validator app's database says about the parties of one namespace. Empty if it cannot be read. */
export interface AppRecords {
  /** The party hints of the validator's own party. */
  readonly hints: readonly string[];
  /** The validator's party, and those of its wallets. */
  readonly parties: readonly string[];
  readonly wallets: readonly UserParty[];
  /** The wallets whose party has another namespace, and cannot be moved with these keys. */
  readonly foreignWallets: readonly UserParty[];
  /** Text for messages: where the records were read from, or why none were found. */
  readonly found: string;
}

const APP = 'validator-app';
const TABLES = ['store_descriptors', WALLETS_TABLE];

export interface RowSource {
  /** Names the database or dump in messages. */
  readonly where: string;
  readonly rows: AsyncIterable<DumpedRow>;
}

/** Reads the backup, and the database in the config, which may have later wallets. Never rejects for a source that is unavailable. */
export async function readAppRecords(
  { components }: SpliceNode,
  namespace: string,
  ports: DumpCommandPorts,
): Promise<AppRecords> {
  const [component = APP] = Object.entries(components).find(([name, { role = name }]) => role === APP) ?? [];
  const inBackup = await collectRecords(namespace, async () => {
    const { set, bytes } = await ports.openComponent(component);
    const where = `${component} of ${formatSetId(set.node, set.seq)}`;
    ports.note(`reading the party hint and the wallets from ${where}`);
    return { where, rows: ports.readDumpRows(bytes, TABLES) };
  });
  const live = await collectRecords(namespace, async () => ({
    where: 'the validator app’s database',
    rows: ports.readDatabaseRows(APP, TABLES),
  }));

  if (inBackup.hints.length > 0) return addLaterWallets(inBackup, live);
  if (live.hints.length > 0) return live;

  const users = await tryRead(() => ports.readRdsUsers(APP));
  if (users.failure !== undefined) return { ...live, found: `${inBackup.found}; ${users.failure.message}` };

  const { own, foreign } = groupByNamespace(users.value.walletParties ?? [], namespace);
  if (own.length === 0) return { ...live, found: `${inBackup.found}; ${live.found}` };

  const parties = [...new Set(own.map(({ party }) => party))];
  const found = `${inBackup.found}; only the wallets can be read from the validator app’s database in RDS`;
  return { hints: [], parties, wallets: own, foreignWallets: foreign, found };
}

function groupByNamespace(wallets: readonly UserParty[], namespace: string): Record<'own' | 'foreign', UserParty[]> {
  const isOwn = ({ party }: UserParty) => party.endsWith(`::${namespace}`);
  return { own: wallets.filter(isOwn), foreign: wallets.filter((wallet) => !isOwn(wallet)) };
}

/** The backup's party counts: the database may be a replacement's, in which the user has registered and got another. */
function addLaterWallets(inBackup: AppRecords, live: AppRecords): AppRecords {
  const known = new Set([...inBackup.wallets, ...inBackup.foreignWallets].map(({ user }) => user));
  const later = live.wallets.filter(({ user }) => !known.has(user));
  const parties = new Set([...inBackup.parties, ...later.map(({ party }) => party)]);
  return { ...inBackup, parties: [...parties], wallets: [...inBackup.wallets, ...later] };
}

const Store = z.object({ name: z.string(), party: z.string() });

/** The store of the validator's own party. Source: `DbValidatorStore.scala`. */
const VALIDATOR_STORE = 'DbValidatorStore';

async function collectRecords(namespace: string, open: () => Promise<RowSource>): Promise<AppRecords> {
  const suffix = `::${namespace}`;
  const hints = new Set<string>();
  const parties = new Set<string>();
  const wallets = new Map<string, string>();
  try {
    const { where, rows } = await open();
    for await (const { row } of rows) {
      const store = Store.safeParse(tryParseJson(row['descriptor'] ?? '')).data;
      const user = row['user_name'];
      const party = store?.party ?? row['user_party'];
      if (typeof user === 'string' && typeof party === 'string') wallets.set(user, party);
      // An external party has its own namespace, and cannot be moved with these keys.
      if (party?.endsWith(suffix) !== true) continue;
      parties.add(party);
      if (store?.name === VALIDATOR_STORE) hints.add(party.slice(0, -suffix.length));
    }
    const found = hints.size === 0 ? `${where} has no party of these identities` : where;
    const all = [...wallets].map(([user, party]) => ({ user, party }));
    const { own, foreign } = groupByNamespace(all, namespace);
    // Without a party of these identities, the database is another validator's.
    const foreignWallets = hints.size === 0 ? [] : foreign;
    return { hints: [...hints], parties: [...parties], wallets: own, foreignWallets, found };
  } catch (error) {
    if (error instanceof LedgerholdError)
      return { hints: [], parties: [], wallets: [], foreignWallets: [], found: error.message };
    throw error;
  }
}
