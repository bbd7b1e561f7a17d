import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { NodeBehind } from '#core/chain/chain.ts';
import type { Destination } from '#core/members/delivery.ts';
import { createTamperedFault, MemberRefused, MemberUnavailable } from '#core/members/delivery.ts';
import type { Encryption } from '#core/ports.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import type { Reading } from '#core/sets/positions.ts';
import { Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { VOLUME_FACT } from '#core/sets/volumes.ts';
import type { LocalCapture } from '#features/backup/capture/captures.ts';
import { openConfiguredChain } from '#features/backup/chain/source.ts';
import {
  describeUnreadableServiceState,
  findErrorIfNodeHalted,
  restartStoppedNodesOrWarn,
} from '#features/backup/halted-nodes.ts';
import { createComponentCaptureFactory } from '#features/backup/node-captures.ts';
import { listBackupWarnings } from '#features/backup/warnings.ts';
import { listConfiguredCheckedNodes } from '#features/checks/checked-nodes.ts';
import { positionsCheck } from '#features/checks/databases/positions.ts';
import { askLiveDatabases } from '#features/checks/nodes/live-answers.ts';
import { CHECKS } from '#features/checks/registry.ts';
import { assertSeparateFolder } from '#features/members/folders.ts';
import { createDestinationOpener } from '#features/members/open-destination.ts';
import { readCurrentPosition, withDatabaseSnapshot } from '#features/restore/survey/parts.ts';
import { createDeadMansSwitchPorts } from '#features/serve/alarms/alarm-setup.ts';
import { createDryRunJob } from '#features/serve/jobs/dry-runs.ts';
import { withOnceLock } from '#features/serve/once-lock.ts';
import { openVolumeJanitor } from '#features/shared/inventory/node-snapshots.ts';
import { createStateStore, probeStateFolder } from '#features/shared/state.ts';
import { assertDiskStillMounted, openVaultToFill } from '#features/shared/vaults.ts';
import { createChainVerifier } from '#features/verify/chain-verifier.ts';
import { openCheckpointsIfOwnVault } from '#features/verify/checkpoints.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { assertSpaceForNextSet, readBackupSpace } from '#local/disk/free-space.ts';
import { withHangingDiskGuard } from '#local/disk/hanging-disk.ts';
import { refillReserveFile } from '#local/disk/reserve.ts';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { createLeaseHolderId, isHolderProcessCertainlyDead } from '#local/holder.ts';
import { pause } from '#local/timers.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { collect } from '../bytes.ts';
import { buildToyChain, type ToyChain } from '../chain/toy-chain.ts';
import { buildBranch, createToySource, ToyNode } from '../chain/toy-network.ts';
import { getComponent } from './config.ts';
import type { Process } from './process.ts';
import { replaceFunction } from './replace-function.ts';
import { installRestores, type ToyDump } from './restores.ts';
import { installShortcuts } from './shortcuts.ts';
import { CHAIN, type Member, SEQUENCER, type Simulation, VALIDATOR } from './simulation.ts';
import { openStoreAsVault } from './store.ts';

/** The running command. A scenario's commands never overlap. */
let running: Process<Simulation>;
export function switchToProcess(process: Process<Simulation>): void {
  running = process;
}

/** The blocks of every scenario's chain. No scenario reaches the last one. */
export const TOY_CHAIN: ToyChain = await buildToyChain(buildBranch(100, 1));

/** Replaces the disk, the nodes, the members and the timers with those of the running simulation. */
export async function installPorts(): Promise<void> {
  Socket.prototype.connect = () => {
    throw new Error('the simulation has no network');
  };
  installTimers();
  installMachine();
  installNodes();
  installRestores();
  replaceFunction(createDestinationOpener, () => async () => ({ member, destination }) => {
    const found = running.sim.folders.get(destination?.kind === 'folder' ? destination.path : '');
    if (found === undefined) throw new Error(`the simulation has no folder of ${member}`);
    return openDestination(found, running);
  });
  await installShortcuts();
}

function installTimers(): void {
  Object.assign(globalThis, {
    setTimeout: (wake: () => void, ms?: number) => running.startTimer(wake, ms),
    setInterval: (wake: () => void, ms: number) => running.startInterval(wake, ms),
    clearInterval: (timer: unknown) => running.stopTimer(timer),
    clearTimeout: (timer: unknown) => running.stopTimer(timer),
  });
  performance.now = () => running.sim.trueTime;
  AbortSignal.timeout = (ms) => {
    const controller = new AbortController();
    running.startTimer(() => controller.abort(new DOMException('timed out', 'TimeoutError')), ms);
    return controller.signal;
  };
}

const doNothing = async () => undefined;

function installMachine(): void {
  const open = (path: string) =>
    openStoreAsVault(path.endsWith('second') ? running.sim.second : running.sim.vault, running);
  replaceFunction(createFolderVault, () => open);
  replaceFunction(createFolderJanitor, () => open);
  replaceFunction(openVaultToFill, () => async (location) => open(location.folder ?? ''));
  replaceFunction(withHangingDiskGuard, () => (_, signal, work) => work(signal));
  replaceFunction(withOnceLock, () => (_, work) => work());
  replaceFunction(assertDiskStillMounted, () => doNothing);
  replaceFunction(assertSpaceForNextSet, () => doNothing);
  replaceFunction(readBackupSpace, () => async () => ({ free: 1e12, headroom: 0 }));
  replaceFunction(refillReserveFile, () => doNothing);
  replaceFunction(probeStateFolder, () => doNothing);
  replaceFunction(assertSeparateFolder, () => doNothing);
  replaceFunction(restartStoppedNodesOrWarn, () => async () => []);
  replaceFunction(findErrorIfNodeHalted, () => doNothing);
  replaceFunction(describeUnreadableServiceState, () => () => undefined);
  replaceFunction(openCheckpointsIfOwnVault, () => doNothing);
  // It reads blocks in worker threads. The digests of the files are still compared.
  replaceFunction(createChainVerifier, () => () => async () => ({ findings: [] }));
  // It makes plans in a real folder.
  replaceFunction(createDryRunJob, () => () => undefined);
  replaceFunction(listBackupWarnings, () => async () => []);
  replaceFunction(createStateStore, () => (_, name) => {
    const process = running;
    const { stateFiles } = process.sim;
    return {
      read: async () => stateFiles.get(name),
      write: (value) => process.change(() => void stateFiles.set(name, value)),
    };
  });
  replaceFunction(
    listConfiguredCheckedNodes,
    (real) => (ctx, prepare, since, queued) =>
      real(ctx, prepare, since ?? new Date(running.sim.configChangedAt), queued),
  );
  replaceFunction(createLeaseHolderId, () => () => running.id);
  replaceFunction(isHolderProcessCertainlyDead, () => (holder) => holder !== createLeaseHolderId());
  replaceFunction(createDeadMansSwitchPorts, () => () => ({
    ping: async () => void Object.assign(running.sim, { hasPinged: true }),
  }));
}

/** How long the clients of databases and chains wait for a frozen node. It is longer than a turn of the scheduler. */
const FROZEN_TIMEOUT_SECONDS = 330;

function installNodes(): void {
  // The other checks of running nodes speak their protocols, and have tests with real servers.
  for (const check of CHECKS)
    if (check.needs === 'node' && check.id !== positionsCheck.id) Object.assign(check, { appliesTo: () => false });
  replaceFunction(withDatabaseSnapshot, () => (_source, _environment, work) => work(async () => ({}) as never));
  replaceFunction(askLiveDatabases, () => async () => ({ answers: new Map(), failures: new Map() }));
  replaceFunction(readCurrentPosition, () => async (_, { node }) => {
    if (running.sim.frozen.has(node.name)) await new Promise(() => {});
    return readPosition(node.name);
  });
  replaceFunction(
    createComponentCaptureFactory,
    (real) => (ctx, prepared, ports) => (component) =>
      prepared.databases.has(component)
        ? createCapture(prepared.node.name, ports.encryption, running)
        : real(ctx, prepared, ports)(component),
  );
  replaceFunction(openVolumeJanitor, () => async (_ctx, _config, node) => {
    const process = running;
    const { snapshots, setup } = process.sim;
    if (!setup.hasSnapshots || node !== VALIDATOR) return undefined;
    return {
      list: async () => ({ snapshots: [...snapshots.values()], places: new Set(['ledger']) }),
      remove: ({ id }) => process.change(() => void snapshots.delete(id)),
    };
  });
  replaceFunction(openConfiguredChain, () => async (_ctx, _node, { clock }) => {
    const { blockCount, frozen } = running.sim;
    const chain = { blocks: TOY_CHAIN.blocks.slice(0, blockCount), hashes: TOY_CHAIN.hashes.slice(0, blockCount) };
    const source = createToySource(new ToyNode('monitor', chain), { now: () => clock.now() });
    if (!frozen.has(CHAIN)) return source;
    const hang = async () => {
      await pause(30, new AbortController().signal);
      throw new NodeBehind('the monitor does not answer', 'Restart the node.');
    };
    return { ...source, agree: hang, fetchHeight: hang, queryValidators: hang };
  });
}

function readPosition(node: string): Reading {
  const value = String((running.sim.getEvents(node).at(-1) ?? 0) * 1000);
  const name = node === SEQUENCER ? 'position' : 'sequenced-ts';
  const counter = { name, scope: 'global', value, unit: 'microseconds', source: 'simulation' } as const;
  return { status: 'known', role: getComponent(node), identity: node, counters: [counter] };
}

function createCapture(node: string, encryption: Encryption, process: Process<Simulation>): LocalCapture {
  const { sim } = process;
  return {
    source: { kind: 'postgres', at: `postgres://${node}.invalid:5432/ledger` },
    take: async ({ prefix, component, slot, fence }, { signal }) => {
      if (sim.frozen.has(node)) {
        await pause(FROZEN_TIMEOUT_SECONDS, signal);
        throw new CaptureFailed(`${node} does not answer`, 'Restart the node.');
      }
      const { trueTime, clockTime } = sim;
      const key = `${prefix}${component}.dump`;
      const events = sim.getEvents(node);
      const reading = readPosition(node);
      const snapshot = sim.setup.hasSnapshots && node === VALIDATOR ? `ledger/data-${trueTime}` : undefined;
      if (snapshot !== undefined) {
        const made = { kind: 'volume', id: snapshot, isReady: true, node, slot, fence } as const;
        await process.change(() => sim.snapshots.set(snapshot, made));
      }
      const { dumpsBrokenAt } = sim;
      const dump = Buffer.from(
        JSON.stringify({ reading, loads: dumpsBrokenAt === undefined, takenAt: trueTime } satisfies ToyDump),
      );
      const form = { content: 'pg_dump-custom', compress: 'none', encryption, context: {} } as const;
      const artifact = await storeArtifact(openStoreAsVault(sim.vault, process), key, Readable.from([dump]), form);
      const [recipient] = encryption.recipients ?? [];
      const hidden = { ...(recipient && { key: recipient }), ...(dumpsBrokenAt && { dumpsBrokenAt }) };
      sim.captures.set(key, { trueTime, clockTime, events, ...(snapshot && { snapshot }), ...hidden });
      const at = process.now().toISOString();
      return Captured.parse({
        startedAt: at,
        endedAt: at,
        artifacts: [artifact],
        reading,
        versions: {},
        notes: { ...buildEncryptionNote(encryption), ...(snapshot && { [VOLUME_FACT]: snapshot }) },
      });
    },
  };
}

function openDestination(member: Member, process: Process<Simulation>): Destination {
  const { store } = member;
  const vault = openStoreAsVault(store, process);
  const assertPresent = () => {
    if (member.isAway) throw new MemberUnavailable(`${store.url} does not answer`, 'Ask the member to bring it back.');
  };
  return {
    url: store.url,
    put: async ({ key, sha256: digest }, body) => {
      assertPresent();
      if (!store.has(key) && (await vault.putOnce(key, await collect(body())))) return { outcome: 'written' };
      if (sha256(store.get(key)?.bytes ?? new Uint8Array()) === digest) return { outcome: 'same' };
      throw new MemberRefused(createTamperedFault(store.url, key));
    },
    read: async (key) => {
      assertPresent();
      return store.has(key) ? vault.read(key) : undefined;
    },
    readSize: async (key) => {
      assertPresent();
      return store.get(key)?.bytes.length;
    },
    async *list() {
      assertPresent();
      yield* vault.list('');
    },
    mayRead: async () => true,
    check: async () => {
      assertPresent();
      return [];
    },
  };
}
