import type { CaptureOrder, Clock, Encryption, QueryFacts } from '../../../core/ports.ts';
import { buildEncryptionNote, buildKeyNotes } from '../../../core/rotation/node-keys.ts';
import type { Artifact, Captured } from '../../../core/sets/receipts.ts';
import type { Vault } from '../../../core/vault.ts';
import { describeSource, type PostgresSource } from '../../../io/postgres/connection.ts';
import { CUSTOM_DUMP, type DumpOptions, dumpDatabase, type OpenedSnapshot } from '../../../io/postgres/dumps/dump.ts';
import { KEY_QUERIES, readNodeKeys } from '../../../protocols/canton/keys.ts';
import type { Protocol } from '../../../protocols/protocol.ts';
import { PositionUnclear } from '../../../protocols/tables.ts';
import { type StoreOptions, storeArtifact } from '../../../vault/artifact.ts';
import type { LocalCapture, Watch } from './captures.ts';
import { positionsOf } from './positions.ts';

/** The ports that captures need. */
export interface CapturePorts {
  readonly vault: Vault;
  readonly encryption: Encryption;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Default: `pg_dump`. */
  readonly dumper?: Dumper;
}

/** A way to dump a database. `content` is its format, as recorded in `Artifact.content`. */
export interface Dumper {
  readonly content: string;
  /** Describes the dump for display. */
  does(source: PostgresSource): string;
  /** Where the bytes come from, for the receipt. Default: the database. */
  sourceOf?(component: string): LocalCapture['source'];
  dump(component: string, source: PostgresSource, options: DumpOptions): Promise<Captured>;
}

export const PG_DUMP: Dumper = {
  content: CUSTOM_DUMP,
  does: (source) => `pg_dump of ${describeSource(source)}`,
  dump: (_component, source, options) => dumpDatabase(source, options),
};

/** The part of a capture's order that a dump needs. */
export type StorageOrder = Omit<CaptureOrder, 'predecessors'>;

/** A component's database, with the protocol that reads its positions. */
export interface CapturedDatabase {
  readonly source: PostgresSource;
  readonly protocol: Protocol;
  /** The registered participant, if there is one. */
  readonly registered: string | undefined;
  readonly bytesPerSecond: number | undefined;
  /** Default: the dump opens its own snapshot. */
  readonly opened?: OpenedSnapshot;
}

/**
 * Dumps a database into the vault, and reads its positions and key names in the same snapshot. Used by self-hosted
 * backups and by the Fargate task.
 */
export async function takeDatabase(
  { source, protocol, registered, bytesPerSecond, opened }: CapturedDatabase,
  order: StorageOrder,
  ports: CapturePorts,
  { signal, progress }: Watch,
): Promise<Captured> {
  const { clock, env, dumper = PG_DUMP } = ports;
  const pace = bytesPerSecond === undefined ? {} : { bytesPerSecond };
  const readPositions = positionsOf(protocol, order, registered);
  let keys: Readonly<Record<string, string>> = {};
  const captured = await dumper.dump(order.component, source, {
    environment: env,
    clock,
    signal,
    onProgress: progress,
    ...(opened && { opened }),
    readPositions: async (query) => {
      const reading = await readPositions(query);
      keys = await readKeyNotes(query);
      return reading;
    },
    store: (dump) => storeCapture(ports, order, dump, { name: '.dump', content: dumper.content, ...pace, signal }),
  });
  return { ...captured, notes: { ...captured.notes, ...keys, ...buildEncryptionNote(ports.encryption) } };
}

/**
 * Reads the names of a node's keys as receipt notes. Empty if the database has none or they cannot be parsed, which
 * must not fail a backup.
 */
export async function readKeyNotes(query: QueryFacts): Promise<Record<string, string>> {
  try {
    const keys = readNodeKeys(await query(KEY_QUERIES));
    return keys === undefined ? {} : buildKeyNotes(keys);
  } catch (error) {
    if (error instanceof PositionUnclear) return {};
    throw error;
  }
}

export interface ArtifactFormat extends Partial<Pick<Watch, 'signal'>> {
  /** The artifact's file extension, without those of its encodings. */
  readonly name: string;
  readonly content: string;
  readonly bytesPerSecond?: number;
}

export function storeCapture(
  ports: CapturePorts,
  order: StorageOrder,
  bytes: AsyncIterable<Uint8Array>,
  form: ArtifactFormat,
): Promise<Artifact> {
  const { name, options } = getStoreOptions(ports, order, form);
  return storeArtifact(ports.vault, `${order.prefix}${order.component}${name}`, bytes, options);
}

/** Returns the options for storing a capture. `name` is the file extension, including those of the encodings. */
export function getStoreOptions(
  { encryption }: CapturePorts,
  { network, node, slot, component }: StorageOrder,
  { name, ...form }: ArtifactFormat,
): { readonly name: string; readonly options: StoreOptions } {
  const sealed = encryption.encoding === undefined ? '' : encryption.encoding === 'age' ? '.age' : '.sealed';
  const context = { network, node, slot, component, content: form.content };
  return { name: `${name}.zst${sealed}`, options: { ...form, compress: 'zstd', encryption, context } };
}
