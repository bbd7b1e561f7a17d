import * as z from 'zod';
import { DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import { type LightningTarget, openRpc } from './target.ts';

/** lightningd needs the block at which its database ends. That is the backup's block, or a later one. */
function formatNeededBlock({ manifest }: LightningTarget): string {
  const height = manifest.facts['settings.block'];
  return height === undefined ? 'the last block that the node has seen' : `block ${height} or later`;
}

/** Shown before the first step, because nothing else in a recovery takes as long. */
export const describeBitcoindNeed = (target: LightningTarget): string =>
  `lightningd needs a bitcoind that has ${formatNeededBlock(target)}. A new one can take days to synchronize: start it now, or use one that has survived.`;

/** From outside, a lightningd that waits for bitcoind looks like one that does not run. */
export const describeSilentStart = (target: LightningTarget): string =>
  `lightningd does not answer. If it was started, read its log: it exits or waits until bitcoind has ${formatNeededBlock(target)}`;

const SyncInfo = z.object({
  blockheight: z.int().optional(),
  warning_bitcoind_sync: z.string().optional(),
  warning_lightningd_sync: z.string().optional(),
});

/** A node that is behind the chain sees neither its coins, nor a peer that closes a channel with a revoked state. */
export const buildSyncStep = (target: LightningTarget): Step => ({
  id: 'sync',
  title: 'Wait until bitcoind and lightningd have the whole chain',
  action: 'wait',
  check: (run) => checkSync(run, target),
  // bitcoind also reports a download on a test network that has had no block for a day.
  isSkippable: true,
});

async function checkSync(run: RunState, target: LightningTarget): Promise<StepCheck> {
  const info = await openRpc(run, target)('getinfo', {}, SyncInfo);
  const progress = String(info.blockheight);

  if (info.warning_bitcoind_sync !== undefined) {
    const detail = 'bitcoind is still synchronizing. `bitcoin-cli getblockchaininfo` shows its progress';
    return { ...notDone(detail), progress };
  }
  if (info.warning_lightningd_sync !== undefined) return { ...notDone('lightningd still reads the blocks'), progress };
  return DONE;
}
