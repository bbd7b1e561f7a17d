import { addAbortListener } from 'node:events';
import { getLayout } from '#config/sections/layout.ts';
import { catchLedgerholdError, runBestEffort } from '#core/errors.ts';
import { type ComponentReading, evaluateInvariants, getReadingIfKnown } from '#core/sets/positions.ts';
import type { PairedDumps } from '#features/backup/capture/database-hooks.ts';
import { type DumpSession, openDumpSession, type SnapshotPorts } from '#features/backup/capture/dump-session.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import type { OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import { listPairedDumps, listSequencersBesidePairs } from '#protocols/canton/orderer/layout.ts';
import { chooseMoment } from '#protocols/canton/orderer/moment.ts';
import { hasPeersByDefault } from '#protocols/canton/orderer/outlook.ts';
import { createValidatingPositionReader } from '#protocols/readers/position-reader.ts';
import { toMomentPorts } from './startable-snapshot.ts';

type Pair = ReturnType<typeof listPairedDumps>[number];
type Part = Pair['orderer'];

/** A sequencer's snapshot that waits for its dump. */
interface HeldSnapshot {
  /** The members' states that it is known to follow. */
  readonly members: readonly ComponentReading[];
  /** Undefined if the snapshot was lost meanwhile. */
  release(): Promise<OpenedSnapshot | undefined>;
}

const MEMBER_ROLES = ['participant', 'mediator'];

/**
 * Takes the snapshots of an orderer and of its sequencer together, as soon as the members have theirs. The dumps keep
 * their waves, so the sequencer's snapshot stays open until its own wave begins. The node's other sequencers get
 * their snapshots at the same time.
 */
export function createPairedDumps(prepared: PreparedNode): PairedDumps {
  const layout = getLayout(prepared.node);
  const pairs = listPairedDumps(layout);
  // A held snapshot would take a dump away from its standby.
  const onStandby = Object.entries(prepared.node.components).flatMap(([name, { dumpFrom }]) => (dumpFrom ? name : []));
  const others = listSequencersBesidePairs(layout).filter(
    ({ component }) => prepared.databases.has(component) && !onStandby.includes(component),
  );
  const states = new Map<string, ComponentReading>();
  const held = new Map<string, HeldSnapshot>();
  const members = prepared.components
    .filter(({ role }) => MEMBER_ROLES.includes(role))
    .map(({ component }) => ({ component, fixed: Promise.withResolvers<void>() }));

  const releaseSnapshot = async (sequencer: string): Promise<OpenedSnapshot | undefined> => {
    const found = held.get(sequencer);
    held.delete(sequencer);
    const opened = await found?.release();

    // A member whose dump has started anew may be ahead of the snapshot.
    if (found?.members.every((each) => states.get(each.component) === each) !== false) return opened;
    await opened?.snapshot.close();
    return undefined;
  };

  const holdOthers = async (followed: readonly ComponentReading[], ports: SnapshotPorts): Promise<void> => {
    const holdOne = async (part: Part): Promise<void> => {
      await (await releaseSnapshot(part.component))?.snapshot.close();
      const opened = await takeWholeSequencer(prepared, part, followed, ports);
      if (opened !== undefined)
        held.set(part.component, { members: followed, release: holdSnapshot(opened, ports.signal) });
    };
    // After a failure, that sequencer's own capture tries again, and reports it.
    await Promise.all(others.map((part) => runBestEffort(() => holdOne(part))));
  };
  let holdingOthers: Promise<void> | undefined;

  const openPair = async (pair: Pair, ports: SnapshotPorts): Promise<OpenedSnapshot> => {
    await (await releaseSnapshot(pair.sequencer.component))?.snapshot.close();
    await waitUnlessAborted(Promise.all(members.map(({ fixed }) => fixed.promise)), ports.signal);

    const followed = members.flatMap(({ component }) => states.get(component) ?? []);
    holdingOthers ??= holdOthers(followed, ports).finally(() => (holdingOthers = undefined));
    const [taken, holding] = await Promise.allSettled([takePair(prepared, pair, followed, ports), holdingOthers]);
    if (taken.status === 'rejected') throw taken.reason;

    const { orderer, sequencer } = taken.value;
    if (holding.status === 'rejected') {
      await orderer.snapshot.close();
      await sequencer?.snapshot.close();
      throw holding.reason;
    }
    if (sequencer !== undefined)
      held.set(pair.sequencer.component, { members: followed, release: holdSnapshot(sequencer, ports.signal) });
    return orderer;
  };

  return {
    noteState(state) {
      states.set(state.component, state);
      members.find(({ component }) => component === state.component)?.fixed.resolve();
    },
    isPaired: (component) => held.has(component) || pairs.some(({ orderer }) => orderer.component === component),
    openSnapshot(component, ports) {
      const pair = pairs.find(({ orderer }) => orderer.component === component);
      return pair === undefined ? releaseSnapshot(component) : openPair(pair, ports);
    },
  };
}

async function waitUnlessAborted(promise: Promise<unknown>, signal: AbortSignal): Promise<void> {
  const aborted = Promise.withResolvers<void>();
  using _onAbort = addAbortListener(signal, () => aborted.resolve());
  await Promise.race([promise, aborted.promise]);
  signal.throwIfAborted();
}

/** Without a snapshot of the sequencer, that takes its own in its wave. No connection stays open after a rejection. */
async function takePair(
  prepared: PreparedNode,
  pair: Pair,
  members: readonly ComponentReading[],
  ports: SnapshotPorts,
): Promise<{ readonly orderer: OpenedSnapshot; readonly sequencer?: OpenedSnapshot }> {
  const { protocol } = prepared;
  const sessions: DumpSession[] = [];
  const connect = async (part: Part): Promise<DumpSession> => {
    const session = await openDumpSession(requireSource(prepared, part), ports);
    sessions.push(session);
    return session;
  };

  try {
    const orderer = await connect(pair.orderer);
    const sequencer = await connect(pair.sequencer);

    // A super validator fetches missing blocks from its peers, and Splice's manual wants its orderer's dump first.
    await sequencer.begin();
    const { peers = [] } = getReadingIfKnown((await readState(prepared, pair.sequencer, sequencer)).reading) ?? {};
    const hasPeer = hasPeersByDefault(protocol) && peers.length > 0;

    const prepareOrderCheck = async () => {
      const readers = [...members, await readState(prepared, pair.orderer, orderer)];
      return () => hasReachedReaders(prepared, pair.sequencer, sequencer, readers);
    };
    const request = { orderer, sequencer, hasPeer, ...(!hasPeer && { prepareOrderCheck }) };
    const moment = await chooseMoment(request, toMomentPorts(ports));

    if (hasPeer || moment === 'unusable') {
      await sequencer.close();
      return { orderer: await orderer.handOver() };
    }
    return { orderer: await orderer.handOver(), sequencer: await sequencer.handOver() };
  } catch (error) {
    for (const session of sessions) await session.close();
    throw error;
  }
}

/** For a sequencer whose database has its orderer. Undefined if it must take its snapshot in its own wave. */
async function takeWholeSequencer(
  prepared: PreparedNode,
  part: Part,
  members: readonly ComponentReading[],
  ports: SnapshotPorts,
): Promise<OpenedSnapshot | undefined> {
  const session = await openDumpSession(requireSource(prepared, part), ports);
  let opened: OpenedSnapshot | undefined;
  try {
    const prepareOrderCheck = async () => () => hasReachedReaders(prepared, part, session, members);
    const request = { orderer: session, sequencer: session, hasPeer: false, prepareOrderCheck };
    if ((await chooseMoment(request, toMomentPorts(ports))) !== 'unusable') opened = await session.handOver();
    return opened;
  } finally {
    if (opened === undefined) await session.close();
  }
}

const readState = async (
  { protocol }: PreparedNode,
  part: Part,
  { queryFacts }: DumpSession,
): Promise<ComponentReading> => ({
  ...part,
  reading: await createValidatingPositionReader(protocol, part, undefined)(queryFacts),
});

/** Whether a sequencer's snapshot has all that these states have read from it. */
async function hasReachedReaders(
  prepared: PreparedNode,
  sequencer: Part,
  session: DumpSession,
  readers: readonly ComponentReading[],
): Promise<boolean> {
  const readings = [...readers, await readState(prepared, sequencer, session)];
  return evaluateInvariants({ laws: prepared.protocol.laws, sameIdentity: [], readings }).status !== 'violated';
}

function requireSource({ databases }: PreparedNode, { component }: Part): PostgresSource {
  const source = databases.get(component);
  if (source === undefined) throw new TypeError(`${component} has no database`);
  return source;
}

/** Closes the snapshot if the run ends, or if the node's statements queue behind it. Returns what takes it over. */
function holdSnapshot(opened: OpenedSnapshot, signal: AbortSignal): HeldSnapshot['release'] {
  const { snapshot } = opened;
  const released = new AbortController();
  const onAbort = addAbortListener(signal, () => void snapshot.close());
  const watching = snapshot.watchForWaiter(AbortSignal.any([released.signal, signal])).then(async (gaveWay) => {
    if (gaveWay !== undefined) await snapshot.close();
    return gaveWay !== undefined;
  });

  return async () => {
    released.abort();
    const hasGivenWay = await watching;
    onAbort[Symbol.dispose]();

    const isOpen = !hasGivenWay && (await catchLedgerholdError(snapshot.queryFacts([]))) === undefined;
    if (isOpen) return opened;
    await snapshot.close();
    return undefined;
  };
}
