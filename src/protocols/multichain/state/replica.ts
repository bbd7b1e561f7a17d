import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { catchLedgerholdError, getErrorMessage } from '#core/errors.ts';
import { findLockHolderPid, isLocked } from '#io/system/file-locks.ts';
import type { NodePorts, ServicePorts, StoppableService } from '../../contracts/fetched.ts';
import { WalletDamaged } from '../errors.ts';
import { getGateConfig } from '../gate.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { isEncrypted, LONG_UNLOCK_SECONDS, readWalletInfoUnlessDamaged, withUnlockedWallet } from '../wallet-lock.ts';
import {
  ReplicaNotHere,
  ReplicaNotStarted,
  ReplicaNotStopped,
  ReplicaWoke,
  RestartLocksWallet,
  StateNotReadable,
} from './errors.ts';
import { readFolderFingerprints } from './files.ts';
import type { ReplicaConfig } from './schema.ts';

/** The node holds an fcntl lock on this file until its last byte is written. */
const getLockPath = ({ folder }: ReplicaConfig): string => join(folder, '.lock');

const isDataFolderLocked = (state: ReplicaConfig): Promise<boolean> => isLocked(getLockPath(state));

/** Rejects with `ReplicaNotHere` unless a local process holds the lock. Otherwise its exit could not be detected. */
export async function assertReplicaRunsLocally({ name }: MultiChainNode, state: ReplicaConfig): Promise<void> {
  const seen = await isDataFolderLocked(state).catch((error: unknown) => {
    throw new ReplicaNotHere(name, state.folder, getErrorMessage(error));
  });
  if (!seen) throw new ReplicaNotHere(name, state.folder, `no process here holds ${getLockPath(state)}`);
}

/**
 * Rejects with `WalletDamaged` or `RestartLocksWallet` if the node would not work after a restart, or if its passphrase
 * is wrong.
 */
export async function assertWalletUsableAfterRestart(
  node: MultiChainNode,
  rpc: WalletRpc,
  ports: NodePorts,
): Promise<void> {
  const wallet = await readWalletInfoUnlessDamaged(rpc);
  if (wallet === undefined) throw new WalletDamaged(node.name);
  if (!isEncrypted(wallet)) return;
  if (node.walletPassphrase === undefined) throw new RestartLocksWallet(node.name);
  // Test the passphrase, without changing whether or for how long the wallet is unlocked.
  await withUnlockedWallet(node, rpc, ports, () => unlockWalletUntilPreviousExpiry(node, ports, wallet.unlocked_until));
  // The damage of an encrypted wallet may show only after its first unlock.
  if ((await readWalletInfoUnlessDamaged(rpc)) === undefined) throw new WalletDamaged(node.name);
}

/** Restores the wallet's `unlocked_until` from before the stop, which is undefined after a killed run. */
async function unlockWalletUntilPreviousExpiry(
  node: MultiChainNode,
  ports: NodePorts,
  previousExpirySeconds: number | undefined,
): Promise<void> {
  if (node.walletPassphrase === undefined || previousExpirySeconds === 0) return;
  const rpc = await createWalletRpc(node, ports);
  if (!isEncrypted(await readWalletInfoUnlessDamaged(rpc))) return;
  const seconds =
    previousExpirySeconds === undefined
      ? LONG_UNLOCK_SECONDS
      : Math.ceil(previousExpirySeconds - ports.now().getTime() / 1000);
  if (seconds > 0) await rpc.callOnce('walletpassphrase', [await ports.secret(node.walletPassphrase), seconds]);
}

const POLL_INTERVAL_MS = 50;
/** Timeout of one probe. A node that is still starting refuses the connection immediately. */
const RPC_TIMEOUT_MS = 5_000;
/** Delay before a failed start command is retried. It can fail while the node is still shutting down. */
const START_RETRY_MS = 5_000;

/** Returns functions that stop and start a replica with the commands in the config. */
export const createReplicaControls = (node: MultiChainNode, state: ReplicaConfig): StoppableService => {
  /** Whether a node process may have been asked to stop. True at first, because a killed run may have done so. */
  let isStopRequested = (_process: string): boolean => true;
  let unlockedUntil: number | undefined;
  const gate = getGateConfig(node);
  return {
    stop: async (ports) => {
      isStopRequested = () => false;
      if (node.walletPassphrase !== undefined) {
        unlockedUntil = (await readWalletInfoUnlessDamaged(await createWalletRpc(node, ports)))?.unlocked_until;
      }
      if (gate !== undefined) await ports.run(gate.close, state.stopWithin);
      const stoppedProcess = await findLockHolderPid(getLockPath(state));
      isStopRequested = (process) => process === stoppedProcess;
      await ports.run(state.stop, state.stopWithin);
      const end = performance.now() + state.stopWithin * 1000;
      while (await isDataFolderLocked(state)) {
        if (performance.now() > end) throw new ReplicaNotStopped(node.name, state.stopWithin, state.stop);
        await sleep(POLL_INTERVAL_MS, undefined, { signal: ports.signal });
      }
    },
    start: async (ports) => {
      await waitForPendingStopOrTimeout(state, isStopRequested);
      await bringReplicaUp(node, state, ports);
      await unlockWalletUntilPreviousExpiry(node, ports, unlockedUntil);
      if (gate !== undefined) await ports.run(gate.open, state.startWithin);
    },
  };
};

/** Waits for a pending stop to take effect. A node that still runs after `stopWithin` is treated as never stopped. */
async function waitForPendingStopOrTimeout(
  state: ReplicaConfig,
  isStopRequested: (process: string) => boolean,
): Promise<void> {
  const end = performance.now() + state.stopWithin * 1000;
  while (performance.now() < end) {
    const process = await findLockHolderPid(getLockPath(state));
    if (process === undefined || !isStopRequested(process)) return;
    await sleep(POLL_INTERVAL_MS);
  }
}

async function bringReplicaUp(node: MultiChainNode, state: ReplicaConfig, ports: ServicePorts): Promise<void> {
  const end = performance.now() + state.startWithin * 1000;
  let startAt = 0;
  let failure: unknown;
  for (; performance.now() < end; await sleep(POLL_INTERVAL_MS)) {
    if (!(await isDataFolderLocked(state)) && performance.now() >= startAt) {
      failure = await catchLedgerholdError(ports.run(state.start, state.startWithin));
      startAt = performance.now() + START_RETRY_MS;
    }
    const rpc = await createWalletRpc(node, ports, RPC_TIMEOUT_MS);
    const rpcError = await catchLedgerholdError(rpc.callOnce('getblockcount', []));
    if (rpcError === undefined && (await isDataFolderLocked(state))) return;
    failure ??= rpcError;
  }
  throw new ReplicaNotStarted(node.name, getErrorMessage(failure), { cause: failure });
}

/**
 * Runs `work` on a stopped node's files. Rejects with `ReplicaWoke` if the node ran in the meantime, even briefly. That
 * is detectable because a node writes to its log and databases as soon as it starts.
 */
export async function withRestartGuard<T>(
  { name }: MultiChainNode,
  state: ReplicaConfig,
  work: () => Promise<T>,
): Promise<T> {
  const before = await readFolderFingerprints(state.folder);
  const hasRestarted = async (): Promise<boolean> => {
    // A file that vanishes during the scan also counts as a change.
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it then counts as a change
    const after = await readFolderFingerprints(state.folder).catch(() => []);
    return after.join('\n') !== before.join('\n') || (await isDataFolderLocked(state));
  };
  try {
    const value = await work();
    if (await hasRestarted()) throw new ReplicaWoke(name);
    return value;
  } catch (error) {
    if (error instanceof StateNotReadable && (await hasRestarted())) throw new ReplicaWoke(name, { cause: error });
    throw error;
  }
}
