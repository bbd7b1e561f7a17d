import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { LedgerholdError, messageOf } from '../../../core/errors.ts';
import { isLocked, lockHolder } from '../../../io/services/file-locks.ts';
import type { Halting, NodePorts, ServicePorts } from '../../fetched.ts';
import { WalletDamaged } from '../errors.ts';
import { gateOf } from '../gate.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { isEncrypted, LONG_UNLOCK_SECONDS, readWalletInfo, whileUnlocked } from '../wallet-lock.ts';
import { ReplicaNotHere, ReplicaNotStarted, ReplicaNotStopped, RestartLocksWallet } from './errors.ts';
import type { State } from './schema.ts';

/** The node holds an fcntl lock on this file until its last byte is written. */
const lockOf = ({ folder }: State): string => join(folder, '.lock');

export const isRunning = (state: State): Promise<boolean> => isLocked(lockOf(state));

/** Rejects with `ReplicaNotHere` unless a local process holds the lock. Otherwise its exit could not be detected. */
export async function refuseUnseen({ name }: MultiChainNode, state: State): Promise<void> {
  const seen = await isRunning(state).catch((error: unknown) => {
    throw new ReplicaNotHere(name, state.folder, messageOf(error));
  });
  if (!seen) throw new ReplicaNotHere(name, state.folder, `no process here holds ${lockOf(state)}`);
}

/**
 * Rejects with `WalletDamaged` or `RestartLocksWallet` if the node would not work after a restart, or if its passphrase
 * is wrong.
 */
export async function assertRestartable(node: MultiChainNode, rpc: WalletRpc, ports: NodePorts): Promise<void> {
  const wallet = await readWalletInfo(rpc);
  if (wallet === undefined) throw new WalletDamaged(node.name);
  if (!isEncrypted(wallet)) return;
  if (node.walletPassphrase === undefined) throw new RestartLocksWallet(node.name);
  // Test the passphrase, without changing whether or for how long the wallet is unlocked.
  await whileUnlocked(node, rpc, ports, () => unlock(node, ports, wallet.unlocked_until));
  // The damage of an encrypted wallet may show only after its first unlock.
  if ((await readWalletInfo(rpc)) === undefined) throw new WalletDamaged(node.name);
}

/** `until` is the wallet's `unlocked_until` before the stop. It is undefined when recovering from a killed run. */
async function unlock(node: MultiChainNode, ports: NodePorts, until: number | undefined): Promise<void> {
  if (node.walletPassphrase === undefined || until === 0) return;
  const rpc = await walletRpc(node, ports);
  if (!isEncrypted(await readWalletInfo(rpc))) return;
  const seconds = until === undefined ? LONG_UNLOCK_SECONDS : Math.ceil(until - ports.now().getTime() / 1000);
  if (seconds > 0) await rpc.change('walletpassphrase', [await ports.secret(node.walletPassphrase), seconds]);
}

const LOOK_MS = 50;
/** Timeout of one probe. A node that is still starting refuses the connection immediately. */
const ANSWER_MS = 5_000;
/** Delay before a failed start command is retried. It can fail while the node is still shutting down. */
const START_AGAIN_MS = 5_000;

/** Returns functions that stop and start a replica with the commands in the config. */
export const replica = (node: MultiChainNode, state: State): Halting => {
  /** Whether a node process may have been asked to stop. True at first, because a killed run may have done so. */
  let isTold = (_process: string): boolean => true;
  let unlockedUntil: number | undefined;
  const gate = gateOf(node);
  return {
    stop: async (ports) => {
      isTold = () => false;
      if (node.walletPassphrase !== undefined) {
        unlockedUntil = (await readWalletInfo(await walletRpc(node, ports)))?.unlocked_until;
      }
      if (gate !== undefined) await ports.run(gate.close, state.stopWithin);
      const told = await lockHolder(lockOf(state));
      isTold = (process) => process === told;
      await ports.run(state.stop, state.stopWithin);
      const end = performance.now() + state.stopWithin * 1000;
      while (await isRunning(state)) {
        if (performance.now() > end) throw new ReplicaNotStopped(node.name, state.stopWithin, state.stop);
        await sleep(LOOK_MS, undefined, { signal: ports.signal });
      }
    },
    start: async (ports) => {
      await untilItHasEnded(state, isTold);
      await untilItRuns(node, state, ports);
      await unlock(node, ports, unlockedUntil);
      if (gate !== undefined) await ports.run(gate.open, state.startWithin);
    },
  };
};

/** Waits for a pending stop to take effect. A node that still runs after `stopWithin` is treated as never stopped. */
async function untilItHasEnded(state: State, isTold: (process: string) => boolean): Promise<void> {
  const end = performance.now() + state.stopWithin * 1000;
  while (performance.now() < end) {
    const process = await lockHolder(lockOf(state));
    if (process === undefined || !isTold(process)) return;
    await sleep(LOOK_MS);
  }
}

async function untilItRuns(node: MultiChainNode, state: State, ports: ServicePorts): Promise<void> {
  const end = performance.now() + state.startWithin * 1000;
  let startAt = 0;
  let failure: unknown;
  for (; performance.now() < end; await sleep(LOOK_MS)) {
    if (!(await isRunning(state)) && performance.now() >= startAt) {
      failure = await failureOf(ports.run(state.start, state.startWithin));
      startAt = performance.now() + START_AGAIN_MS;
    }
    const silence = await silenceOf(node, ports);
    if (silence === undefined && (await isRunning(state))) return;
    failure ??= silence;
  }
  throw new ReplicaNotStarted(node.name, messageOf(failure), { cause: failure });
}

/** Returns the error of a test call to the node, or undefined if the node responds. */
async function silenceOf(node: MultiChainNode, ports: ServicePorts): Promise<LedgerholdError | undefined> {
  const rpc = await walletRpc(node, ports, ANSWER_MS);
  return failureOf(rpc.change('getblockcount', []));
}

async function failureOf(work: Promise<unknown>): Promise<LedgerholdError | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof LedgerholdError) return error;
    throw error;
  }
}
