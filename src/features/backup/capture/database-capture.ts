import { SHARED_MOMENTS } from '#config/sections/standbys.ts';
import type { CaptureOrder, Clock, Encryption } from '#core/ports.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import type { ConcurrentDumps } from '#core/sets/dump-jobs.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Artifact, Captured } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { formatSourceWithoutCredentials, type PostgresSource } from '#io/postgres/connection.ts';
import { CUSTOM_DUMP, type DumpOptions, dumpDatabase, type OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { type StoreOptions, storeArtifact } from '#vault/transfer/artifact.ts';
import { readMachineBytes } from '#vault/transfer/memory.ts';
import type { CaptureControl, LocalCapture } from './captures.ts';
import type { DatabaseHooks, PairedDumps } from './database-hooks.ts';
import { openDumpSession, takeDumpSnapshot } from './dump-session.ts';
import { createSharedMomentError, type DumpStandby, dumpPreferringStandby, type TakeDump } from './standby-dumps.ts';

/** The ports that captures need. */
export interface CapturePorts {
  /** False if a key must open the backup that does not open earlier chunks. Default: true. */
  readonly reusesChunks?: boolean;
  readonly vault: Vault;
  readonly encryption: Encryption;
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly ledger: DatabaseHooks;
  /** Produces the database dumps. Default: a dumper that runs `pg_dump`. */
  readonly dumper?: Dumper;
  /** Called before a service of the node is stopped. If it rejects, the service keeps running. */
  readonly beforeStop?: ((component: string) => Promise<void>) | undefined;
}

/** The ports that store what a capture has read. */
export type StoragePorts = Omit<CapturePorts, 'ledger'>;

/** A way to dump a database. `content` is its format, as recorded in `Artifact.content`. */
export interface Dumper {
  readonly content: string;
  /** Describes the dump for display. */
  describe(source: PostgresSource): string;
  /** Where the bytes come from, for the receipt. Default: the database. */
  getSource?(component: string): LocalCapture['source'];
  dump(component: string, source: PostgresSource, options: DumpOptions): Promise<Captured>;
}

export const PG_DUMP: Dumper = {
  content: CUSTOM_DUMP,
  describe: (source) => `pg_dump of ${formatSourceWithoutCredentials(source)}`,
  dump: (_component, source, options) => dumpDatabase(source, options),
};

/** The part of a capture's order that a dump needs. */
export type StorageOrder = Omit<CaptureOrder, 'predecessors'>;

/** A component's database, with the protocol that reads its positions. */
export interface CapturedDatabase {
  readonly source: PostgresSource;
  readonly protocol: Protocol;
  /** The participant id registered for the node, if any. The database must belong to this participant. */
  readonly registered: string | undefined;
  readonly bytesPerSecond: number | undefined;
  /** The node's `dumpJobs`. */
  readonly jobs?: number | undefined;
  readonly concurrent?: ConcurrentDumps | undefined;
  readonly standby?: DumpStandby | undefined;
  /** An already open transaction snapshot to dump from. Default: the dump opens its own. */
  readonly opened?: OpenedSnapshot;
  /** The run's pairs of an orderer and its sequencer, if one process takes all of its dumps. */
  readonly pairs?: PairedDumps | undefined;
}

/** A process with one dump over eight connections has about 300 MB. */
const MIN_MEMORY_FOR_RANGES = 400e6;

/** An earlier attempt may have been killed for lack of memory. */
const mayAddConnections = ({ fence }: StorageOrder, concurrent: ConcurrentDumps | undefined): boolean =>
  fence === 1 && readMachineBytes() >= MIN_MEMORY_FOR_RANGES * (1 + (concurrent?.server ?? 0));

/**
 * Dumps a database into the vault, and reads its positions, keys and packages in the same snapshot. Used by self-hosted
 * backups and by the Fargate task.
 */
export async function captureDatabase(
  { source, protocol, registered, bytesPerSecond, jobs, concurrent, standby, opened, pairs }: CapturedDatabase,
  order: StorageOrder,
  ports: CapturePorts,
  { signal, progress }: CaptureControl,
): Promise<Captured> {
  const { clock, env, ledger, dumper = PG_DUMP } = ports;
  const { component, role } = order;
  const readPositions = createValidatingPositionReader(protocol, order, registered);
  let inventory: Readonly<Record<string, string>> = {};

  const snapshotPorts = { clock, env, signal, progress };
  const choose = ledger.findSnapshotChooser?.(role);
  const chooseOnPrimary = async (): Promise<OpenedSnapshot | undefined> => {
    const paired = await pairs?.openSnapshot(component, snapshotPorts);
    if (paired !== undefined || choose === undefined) return paired;
    return takeDumpSnapshot(await openDumpSession(source, snapshotPorts), choose, snapshotPorts);
  };

  // The snapshots of a pair must follow the state that is stored, so they wait while this dump is likely to start again:
  // on the primary until `pg_dump` has its locks, and on a standby, which may cancel it, until its end.
  let unnoted: Reading | undefined;
  const noteState = (): void => {
    if (unnoted !== undefined) pairs?.noteState({ component, role, reading: unnoted });
    unnoted = undefined;
  };

  const takeDump: TakeDump = (use) =>
    dumper.dump(component, source, {
      environment: env,
      clock,
      signal,
      jobs: jobs ?? (mayAddConnections(order, concurrent) ? undefined : 1),
      concurrent,
      onProgress: progress,
      ...(opened && { opened }),
      beforeRestart: use?.assertNotCancelled,
      chooseSnapshot: async () =>
        use === undefined ? chooseOnPrimary() : takeDumpSnapshot(await use.openSession(), choose, snapshotPorts),
      readPositions: async (query) => {
        const reading = await readPositions(query);
        unnoted = reading;
        inventory = (await ledger.queryNotes?.(query)) ?? {};
        return reading;
      },
      store: (dump, maxBytesPerSecond = Infinity) => {
        if (use === undefined) noteState();
        const pace = { bytesPerSecond: Math.min(bytesPerSecond ?? Infinity, maxBytesPerSecond) };
        return storeCaptureArtifact(ports, order, dump, { name: '.dump', content: dumper.content, ...pace, signal });
      },
    });

  const takePreferringStandby = (given: DumpStandby): Promise<Captured> => {
    const obstacle = pairs?.isPaired(component) === true ? createSharedMomentError(SHARED_MOMENTS.pair) : undefined;
    const request = { component, primary: source, standby: { ...given, obstacle: given.obstacle ?? obstacle } };
    return dumpPreferringStandby(request, takeDump, snapshotPorts);
  };

  const captured = await (standby === undefined || order.usesPrimary ? takeDump() : takePreferringStandby(standby));
  noteState();
  return { ...captured, notes: { ...captured.notes, ...inventory, ...buildEncryptionNote(ports.encryption) } };
}

export interface ArtifactFormat extends Partial<Pick<CaptureControl, 'signal'>> {
  /** The artifact's file extension, without those of its encodings. */
  readonly name: string;
  readonly content: string;
  readonly bytesPerSecond?: number;
}

export function storeCaptureArtifact(
  ports: StoragePorts,
  order: StorageOrder,
  bytes: AsyncIterable<Uint8Array>,
  form: ArtifactFormat,
): Promise<Artifact> {
  const { name, options } = getStoreOptions(ports, order, form);
  return storeArtifact(ports.vault, `${order.prefix}${order.component}${name}`, bytes, options);
}

/** Returns the options for storing a capture. `name` is the file extension, including those of the encodings. */
export function getStoreOptions(
  { encryption }: StoragePorts,
  { network, node, slot, component }: StorageOrder,
  { name, ...form }: ArtifactFormat,
): { readonly name: string; readonly options: StoreOptions } {
  const sealed = encryption.encoding === undefined ? '' : encryption.encoding === 'age' ? '.age' : '.sealed';
  const context = { network, node, slot, component, content: form.content };
  return { name: `${name}.zst${sealed}`, options: { ...form, compress: 'zstd', encryption, context } };
}
