import { omitSecretVariables } from '#config/secrets.ts';
import { countConcurrentDumps } from '#config/sets/concurrent-dumps.ts';
import type { DatabaseReader } from '#core/aws/probe.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import type { ChunkSizes } from '#core/sets/chunks.ts';
import type { PendingSnapshot, VolumeSnapshotContext } from '#core/sets/volumes.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { formatSourceWithoutCredentials, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { toReasonNote } from '#io/postgres/dumps/dump.ts';
import { assertCompatiblePgDumpIfReachable } from '#io/postgres/dumps/tool.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { queryServerMark } from '#io/postgres/wal/server-mark.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import type { Fetched, LocalFetchPorts } from '#protocols/contracts/fetched.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import { storeAbsentIdentitiesMarker } from '#vault/sets/absent-identities.ts';
import { readCommitmentsNote } from '#vault/sets/commitments.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { getDatabaseVolumes } from '../shared/inventory/node-snapshots.ts';
import { createNodePorts } from '../shared/ledgers/ledger-ports.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { withChainHeadNote } from './capture/after-chain.ts';
import type { LocalCapture } from './capture/captures.ts';
import { readReusableChunks, storeChunks } from './capture/chunks.ts';
import { type CapturePorts, captureDatabase, storeCaptureArtifact } from './capture/database-capture.ts';
import type { PairedDumps } from './capture/database-hooks.ts';
import { readPreviousSize, withExpectedSize } from './capture/expected-size.ts';
import { withServiceStopped } from './capture/halts.ts';
import { createPgBackRestCaptures } from './capture/pgbackrest.ts';
import type { DumpStandby } from './capture/standby-dumps.ts';
import { finishVolumeCapture } from './capture/volumes.ts';
import { createHaltPorts, findErrorIfNodeHalted } from './halted-nodes.ts';
import type { BackupLedger } from './ledger.ts';
import { createOneTimeQuiesceIfConfigured, createRdsSnapshotCapture, type Quiesce } from './quiesce.ts';
import { listSnapshotSources } from './snapshot-sources.ts';
import { findDumpStandby } from './standbys.ts';
import { createRunningVolumeCapture } from './volumes/running.ts';
import { assertVolumeCanBeSnapshotted, checkDatabaseVolume, takeVolumeSnapshot } from './volumes/snapshots.ts';

interface NodeCapturePorts extends CapturePorts {
  readonly ledger: BackupLedger;
}

/**
 * Creates a function that returns the local capture of each component of a node. `onBegun` is called with every volume
 * snapshot that these captures start.
 */
export function createComponentCaptureFactory(
  ctx: LoadedConfig,
  prepared: PreparedNode,
  ports: NodeCapturePorts,
  onBegun: (snapshot: PendingSnapshot) => void = () => {},
): (component: string) => LocalCapture {
  const { node, databases } = prepared;
  const env = omitSecretVariables(ports.env, ctx.config);
  const quiesce =
    ports.dumper === undefined
      ? createOneTimeQuiesceIfConfigured(ctx, prepared, { ...ports, env, onBegun })
      : undefined;
  const physical = ports.dumper === undefined ? createPgBackRestCaptures(prepared, { ...ports, env }) : undefined;
  const takeVolume =
    quiesce === undefined && ports.dumper === undefined
      ? createRunningVolumeCapture(prepared, { ...ports, env, onBegun })
      : undefined;
  const pairs = ports.ledger.createPairedDumps?.(prepared);

  const createCaptureOfDatabase = (component: string, database: PostgresSource): LocalCapture => {
    const ofRepository = physical?.get(component);
    if (ofRepository !== undefined) return withNotedState(ofRepository, pairs);

    const standby = ports.dumper === undefined ? findDumpStandby(ctx, prepared, component) : undefined;
    const capture = createDatabaseCapture(
      component,
      database,
      prepared,
      { ...ports, env },
      { quiesce, pairs, standby },
    );
    const isOnRunningVolume = takeVolume !== undefined && getDatabaseVolumes(node).has(component);
    return isOnRunningVolume ? withNotedState({ ...capture, take: takeVolume }, pairs) : capture;
  };

  return (component) => {
    const database = databases.get(component);
    if (database !== undefined) {
      const isArchived = new Map(Object.entries(node.components)).get(component)?.postgres?.pgbackrest !== undefined;
      const plain = createCaptureOfDatabase(component, database);
      const capture = isArchived && ports.dumper === undefined ? withServerMark(plain, database, env) : plain;
      if (node.chain !== undefined) return withChainHeadNote(node.chain.name, ports.vault, capture);
      const reader = createDirectReader(database, prepared.protocol, env);
      return ports.dumper === undefined ? withCommitmentsNote(capture, reader, ports) : capture;
    }
    const inRds = listSnapshotSources(node).find((each) => each.component === component);
    if (inRds !== undefined && quiesce !== undefined)
      return createRdsSnapshotCapture(inRds, quiesce, ctx, prepared, { ...ports, env });
    const fetched = listNonDatabaseComponents(node).find((each) => each.component === component);
    if (fetched !== undefined) return createFetchedCapture(ctx, prepared, fetched, { ...ports, onBegun });
    throw new Error(`no capture for ${component}: the config was not prepared with it`);
  };
}

/** What decides where and when a dump's snapshot is taken. */
interface DumpChoices {
  readonly quiesce: Quiesce | undefined;
  readonly pairs: PairedDumps | undefined;
  readonly standby: DumpStandby | undefined;
}

function createDatabaseCapture(
  component: string,
  source: PostgresSource,
  { node, protocol, databases }: PreparedNode,
  ports: CapturePorts,
  { quiesce, pairs, standby }: DumpChoices,
): LocalCapture {
  const registered = getSetLedger(node.protocol).getIdentity?.(node);
  const { rateLimit: bytesPerSecond, dumpJobs: jobs } = node;
  const concurrent = countConcurrentDumps(node, component, databases);
  const database = { source, protocol, registered, bytesPerSecond, jobs, concurrent, standby, pairs };
  const options = { environment: ports.env };
  const volume = ports.dumper === undefined ? getDatabaseVolumes(node).get(component) : undefined;
  const checkDumpToolOrVolume = async (signal: AbortSignal): Promise<void> => {
    if (volume === undefined) await assertCompatiblePgDumpIfReachable(source, options);
    else await checkDatabaseVolume(component, source, volume, { ...options, signal });
  };
  return {
    source: ports.dumper?.getSource?.(component) ?? {
      kind: volume === undefined ? 'postgres' : 'volume',
      at: formatSourceWithoutCredentials(source),
    },
    ...(ports.dumper === undefined && { check: checkDumpToolOrVolume }),
    take: async (order, control) => {
      const progress = withExpectedSize(control.progress, () => readPreviousSize(ports.vault, order));
      const quiet = await quiesce?.(order, control);
      if (quiet !== undefined && 'unstoppable' in quiet) {
        const captured = await captureDatabase(database, order, ports, { ...control, progress });
        return { ...captured, notes: { ...captured.notes, ...quiet.unstoppable.notes } };
      }

      const begun = quiet?.servers.volumes.get(component);
      const read = quiet?.read.get(component);
      if (begun !== undefined && read !== undefined) return finishVolumeCapture(begun, read, order, ports, control);
      const opened = quiet?.opened.get(component);
      return captureDatabase({ ...database, ...(opened && { opened }) }, order, ports, { ...control, progress });
    },
  };
}

/** The state of a physical backup is fixed only when it has ended. */
const withNotedState = (capture: LocalCapture, pairs: PairedDumps | undefined): LocalCapture => ({
  ...capture,
  take: async (order, control) => {
    const captured = await capture.take(order, control);
    const { reading, physical } = captured;
    pairs?.noteState({ component: order.component, role: order.role, reading, physical });
    return captured;
  },
});

/** Creates the capture of a component that the ledger's own code fetches, such as identities or a state folder. */
function createFetchedCapture(
  ctx: LoadedConfig,
  prepared: PreparedNode,
  fetched: Fetched,
  ports: NodeCapturePorts & Pick<VolumeSnapshotContext, 'onBegun'>,
): LocalCapture {
  const recipients = sha256(toCanonicalBytes(ctx.config.encryption));
  const environment = omitSecretVariables(ports.env, ctx.config);
  const { volume } = fetched;
  return {
    source: fetched.source,
    ...(volume && {
      check: async (signal) => void (await assertVolumeCanBeSnapshotted(volume, { environment, signal })),
    }),
    take: async (order, { signal, progress }) => {
      const halt = await findErrorIfNodeHalted(ctx, order.node);
      if (halt !== undefined) throw halt;
      const reportBytes = withExpectedSize(progress, () => readPreviousSize(ports.vault, order));
      const onBytes = (bytes: number) => reportBytes({ bytes });
      // The reusable chunks are read first, so that this adds nothing to the time that the service is stopped.
      const earlier =
        fetched.halts && ports.reusesChunks !== false
          ? await readReusableChunks(ports.vault, order, recipients)
          : undefined;
      const notes: Record<string, string> = {};
      const addChunkSizesToNotes = (size: ChunkSizes) => {
        for (const [name, bytes] of Object.entries(size)) notes[name] = String(bytes);
      };
      const snapshotContext = { attempt: order, environment, signal, onBegun: ports.onBegun };
      const form = { earlier: earlier ?? new Map(), recipients, signal, onBytes, onStored: addChunkSizesToNotes };
      const readPreviousFacts = async () => (await findNewestManifest(ports.vault, order.node))?.facts;
      const fetchPorts: LocalFetchPorts = {
        ...createNodePorts(ctx, () => ports.clock.now(), signal),
        environment,
        isEncrypted: ctx.config.encryption !== 'none',
        readPreviousFacts,
        snapshot: (volume) => takeVolumeSnapshot(volume, snapshotContext, (message) => progress({ bytes: 0, message })),
        store: (bytes, form) => storeCaptureArtifact(ports, order, toByteStream(bytes), { ...form, signal }),
        storeChunks: (chunks, named) => storeChunks(ports, order, chunks, { ...named, ...form }),
        withServiceStopped: async (work) => {
          if (fetched.halts === undefined) throw new TypeError(`${fetched.component} stops no service`);
          await ports.beforeStop?.(order.component);
          return withServiceStopped(order, fetched.halts, createHaltPorts(ctx, ports.clock), signal, work);
        },
        readIdentity: (role) => tryReadIdentityFromDatabase(role, prepared, ports.env),
        recordAbsence: (why, identity) => storeAbsentIdentitiesMarker(order, why, identity, ports),
      };
      const captured = await fetched.capture(ports.ledger.extendFetchPorts?.(fetchPorts) ?? fetchPorts);
      return { ...captured, notes: { ...captured.notes, ...notes, ...buildEncryptionNote(ports.encryption) } };
    },
  };
}

/**
 * Reads the node's identity from its database with the given role. Undefined if that fails, because the capture of that
 * database reports the failure.
 */
async function tryReadIdentityFromDatabase(
  databaseRole: string,
  { components, databases, protocol }: PreparedNode,
  env: CapturePorts['env'],
): Promise<string | undefined> {
  const part = components.find(({ role }) => role === databaseRole);
  const source = part && databases.get(part.component);
  if (part === undefined || source === undefined) return undefined;
  try {
    await using snapshot = await openSnapshotWithoutNotes(parseConnection(source), { environment: env });
    const reading = await createValidatingPositionReader(protocol, part, undefined)(snapshot.queryFacts);
    return reading.status === 'known' ? (reading.identity ?? undefined) : undefined;
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the capture of the database reports it
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  }
}

/** Notes which server was captured, so that a plan can tell its archived log from that of another. */
const withServerMark = (capture: LocalCapture, source: PostgresSource, env: CapturePorts['env']): LocalCapture => ({
  ...capture,
  take: async (order, control) => {
    const captured = await capture.take(order, control);
    // Without the mark, a plan compares the server's age with the backup's.
    const mark = await readOrElse(
      () => queryServerMark(source, { environment: env }),
      ({ message }): Record<string, string> => ({ systemIdUnread: toReasonNote(message) }),
    );
    return { ...captured, notes: { ...captured.notes, ...mark } };
  },
});

/** Reads the commitments after the capture, when a node that was stopped for it runs again. */
const withCommitmentsNote = (
  capture: LocalCapture,
  { readCommitments }: DatabaseReader,
  { vault, clock }: CapturePorts,
): LocalCapture => ({
  ...capture,
  take: async (order, control) => {
    const captured = await capture.take(order, control);
    const note = await readCommitmentsNote(order, readCommitments, vault, clock.now());
    return { ...captured, notes: { ...captured.notes, ...note } };
  },
});
