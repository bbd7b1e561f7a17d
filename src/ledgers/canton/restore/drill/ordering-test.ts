import { defineError } from '#core/errors.ts';
import type { OrderingWatch, TestMachine } from '#features/restore/contracts/ordering.ts';
import type { RestorableSet } from '#features/restore/shared/planned-set.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { DatabaseLogin } from '#io/postgres/servers/isolated.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import {
  describeHang,
  describeMissingBlocks,
  describeSilence,
  ORDERER_GUIDE,
} from '#protocols/canton/orderer/messages.ts';
import { listBackedUpParts, listQuorumPairs, type SynchronizerPart } from '#protocols/canton/orderer/outlook.ts';
import {
  getSilenceSeconds,
  hasPeerWithBlocks,
  predictRestart,
  type Restart,
  type RestoredPair,
} from '#protocols/canton/orderer/restart.ts';
import { queryRestartState } from '#protocols/canton/orderer/state.ts';

export const SequencerHangs = defineError('SequencerHangs', 'violation', (hang: string) => [
  hang,
  `Take a new backup, and test that. To restore this one, see ${ORDERER_GUIDE}#if-a-sequencer-cannot-start.`,
]);

/** Nothing in the restored rows explains it, so the backup may be good. */
export const NoNewBlock = defineError('NoNewBlock', 'unknown', ({ component, restoredHeight }: TestedSequencer) => [
  `the node is healthy, but ${component} has delivered no block after the restored ${restoredHeight} within ${BLOCK_WAIT_SECONDS} s`,
  'Check that the command starts the orderer on its restored database, with all of its peers, and read its log.',
]);

/** A sequencer of a restore test, with what its restored rows predict. */
export interface TestedSequencer {
  readonly component: string;
  readonly restoredHeight: number;
  readonly restart: Restart;
  readHeight(): Promise<number>;
  /** Whether the test's command was seen to have started it. */
  isStarted(): Promise<boolean>;
}

type Environment = NodeJS.ProcessEnv;

async function readState({ url }: DatabaseLogin, environment: Environment) {
  await using snapshot = await openSnapshotWithoutNotes(parseConnection({ url }), { environment });
  return await queryRestartState(snapshot.queryFacts);
}

async function hasClients({ url, database }: DatabaseLogin, environment: Environment): Promise<boolean> {
  const clients = await withDatabaseServer({ url }, { environment }, (server) => server.listClients(database));
  return clients.some(({ ours }) => !ours);
}

/** Undefined if the backup has no sequencer that must deliver a block. */
export async function watchTestedSequencers(
  { manifest, proof, protocol }: RestorableSet,
  logins: ReadonlyMap<string, DatabaseLogin>,
  { environment, elapsed }: TestMachine,
): Promise<OrderingWatch | undefined> {
  const ends = [...proof.receipts].flatMap(([component, { end }]) => (end ? [[component, end.value] as const] : []));
  const backedUp = listBackedUpParts(manifest.value, new Map(ends), protocol);
  const sequencers = await readTestedSequencers(backedUp, logins, environment);
  if (sequencers.length === 0) return undefined;

  return {
    assertNoHang: createHangWatch(sequencers, elapsed),
    waitForOrdering: async (pause) => (await waitForBlocks(sequencers, elapsed, pause)).join('; '),
  };
}

/** Reads the restored BFT sequencers that are a quorum of their synchronizer. Call it before the node starts. */
async function readTestedSequencers(
  parts: readonly SynchronizerPart[],
  logins: ReadonlyMap<string, DatabaseLogin>,
  environment: Environment,
): Promise<TestedSequencer[]> {
  const restored: (RestoredPair & { readonly component: string; readonly login: DatabaseLogin })[] = [];
  for (const { sequencer: part, orderer: ordererPart = part } of listQuorumPairs(parts)) {
    const login = logins.get(part.component);
    const ordererLogin = logins.get(ordererPart.component);
    if (login === undefined || ordererLogin === undefined) continue;

    const { orderer } = await readState(ordererLogin, environment);
    const { sequencer } = await readState(login, environment);
    if (orderer !== undefined && sequencer !== undefined)
      restored.push({ component: part.component, reading: part.reading, orderer, sequencer, login });
  }

  return restored.map((pair) => {
    const { component, orderer, sequencer, login } = pair;
    let wasStarted = false;
    return {
      component,
      restoredHeight: sequencer.height,
      restart: predictRestart({ orderer, sequencer, hasPeer: hasPeerWithBlocks(pair, restored) }),
      readHeight: async () => (await readState(login, environment)).sequencer?.height ?? sequencer.height,
      isStarted: async () => {
        wasStarted ||= await hasClients(login, environment);
        return wasStarted;
      },
    };
  });
}

/** Throws `SequencerHangs` if a started sequencer's rows predict a hang, and it has indeed delivered no block. */
async function assertNoHang(sequencers: readonly TestedSequencer[]): Promise<void> {
  for (const { component, restart, restoredHeight, readHeight, isStarted } of sequencers) {
    if (restart.kind === 'hangs' && (await isStarted()) && (await readHeight()) <= restoredHeight)
      throw new SequencerHangs(describeHang(component, restart.cause));
  }
}

/** An orderer that works makes a block every 5 seconds, and one that cannot start gives up after a minute. */
export const BLOCK_WAIT_SECONDS = 120;

/**
 * For a node that is not healthy yet. The result throws `SequencerHangs` once a sequencer that is predicted to hang has
 * run for `BLOCK_WAIT_SECONDS`, or has run and ended.
 */
function createHangWatch(sequencers: readonly TestedSequencer[], elapsed: () => number) {
  const suspects = sequencers.filter(({ restart }) => restart.kind === 'hangs');
  const startedAt = new Map<TestedSequencer, number>();

  return async (hasEnded: boolean): Promise<void> => {
    for (const suspect of suspects) {
      if (!startedAt.has(suspect) && (await suspect.isStarted())) startedAt.set(suspect, elapsed());
      const since = startedAt.get(suspect);
      if (since !== undefined && (hasEnded || elapsed() - since >= BLOCK_WAIT_SECONDS * 1000))
        await assertNoHang([suspect]);
    }
  };
}

/** Resolves to one sentence for each sequencer. Only an expected silence may last beyond the time limit. */
async function waitForBlocks(
  sequencers: readonly TestedSequencer[],
  elapsed: () => number,
  pause: () => Promise<Error | undefined>,
): Promise<string[]> {
  const deadline = elapsed() + BLOCK_WAIT_SECONDS * 1000;
  const texts: string[] = [];

  for (const sequencer of sequencers) {
    let text = await describeOrdering(sequencer);
    while (text === undefined && elapsed() < deadline) {
      const ended = await pause();
      if (ended !== undefined) {
        await assertNoHang(sequencers);
        throw ended;
      }
      text = await describeOrdering(sequencer);
    }

    text ??= describeExpectedSilence(sequencer);
    if (text === undefined) {
      await assertNoHang(sequencers);
      throw new NoNewBlock(sequencer);
    }
    texts.push(text);
  }
  return texts;
}

/** What is known of one sequencer after the node has become healthy. Undefined if the test must wait for its next block. */
async function describeOrdering(tested: TestedSequencer): Promise<string | undefined> {
  const { component, restoredHeight, restart } = tested;
  const height = await tested.readHeight();
  const silence = describeExpectedSilence(tested);
  if (height > restoredHeight)
    return [`${component} has advanced from block ${restoredHeight} to ${height}`, ...(silence ? [silence] : [])].join(
      ': ',
    );

  if (!(await tested.isStarted())) return `not checked: the command has not started ${component}`;
  const isTooLong = restart.kind === 'silent' && getSilenceSeconds(restart.missingBlocks) > BLOCK_WAIT_SECONDS;
  return isTooLong ? `not awaited: ${silence}` : undefined;
}

function describeExpectedSilence({ component, restart }: TestedSequencer): string | undefined {
  if (restart.kind !== 'silent') return undefined;
  return `${describeMissingBlocks(component, restart.missingBlocks)}, so after a restore the synchronizer ${describeSilence(restart.missingBlocks)}`;
}
