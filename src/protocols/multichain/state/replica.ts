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

/** A node that is not seen to run could not be seen to end. Rejects with `ReplicaNotHere`. */
export async function refuseUnseen({ name }: MultiChainNode, state: State): Promise<void> {
  const seen = await isRunning(state).catch((error: unknown) => {
    throw new ReplicaNotHere(name, state.folder, messageOf(error));
  });
  if (!seen) throw new ReplicaNotHere(name, state.folder, `no process here holds ${lockOf(state)}`);
}

/** Rejects with `WalletDamaged` or `RestartLocksWallet` if the node would not work after a restart, or if its passphrase is wrong. */
export async function assertRestartable(node: MultiChainNode, rpc: WalletRpc, ports: NodePorts): Promise<void> {
  const wallet = await readWalletInfo(rpc);
  if (wallet === undefined) throw new WalletDamaged(node.name);
  if (!isEncrypted(wallet)) return;
  if (node.walletPassphrase === undefined) throw new RestartLocksWallet(node.name);
  // Tries the passphrase, and leaves the wallet locked or unlocked as it is.
  await whileUnlocked(node, rpc, ports, () => unlock(node, ports, wallet.unlocked_until));
  // The damage of an encrypted wallet may show only after its first unlock.
  if ((await readWalletInfo(rpc)) === undefined) throw new WalletDamaged(node.name);
}

/** `until`: as `unlocked_until` was before the stop; undefined after a killed run, which has not said. */
async function unlock(node: MultiChainNode, ports: NodePorts, until: number | undefined): Promise<void> {
  if (node.walletPassphrase === undefined || until === 0) return;
  const rpc = await walletRpc(node, ports);
  if (!isEncrypted(await readWalletInfo(rpc))) return;
  const seconds = until === undefined ? LONG_UNLOCK_SECONDS : Math.ceil(until - ports.now().getTime() / 1000);
  if (seconds > 0) await rpc.change('walletpassphrase', [await ports.secret(node.walletPassphrase), seconds]);
}

const LOOK_MS = 50;
/** An answer may come late, but a node that has just been started refuses the connection at once. */
const ANSWER_MS = 5_000;
/** A start command that failed is tried again, such as when the node was still ending. */
const START_AGAIN_MS = 5_000;

/** Stops a replica and starts it again by the commands of the config. */
export const replica = (node: MultiChainNode, state: State): Halting => {
  /** Whether this process of the node may have been told to stop. A killed run of ours may have done that too. */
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

/** A stop can take effect late. A node that runs on for the whole time that it may take has not been stopped. */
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

/** Why the node does not answer; undefined if it does. */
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
