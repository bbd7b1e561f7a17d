import { type ChainTick, findSlotDueSinceLastTick } from '#core/chain/settings.ts';
import { Fence } from '#core/names.ts';
import { normalizeSlot } from '#core/sets/run.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { toSlot } from '#core/time/schedule.ts';
import { findCatchUpSlotIfFileLimitReached } from '#vault/chain/newest-history.ts';
import { findHeldLease } from '#vault/chain/progress.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { claimSlotLease, type LeasePorts } from '#vault/records/leases.ts';
import type { claimChainSlot } from './contract.ts';

export interface ClaimChainPorts extends LeasePorts {
  /**
   * The chain's backup schedule from the config, with which an hourly run decides whether a backup is due. Absent if
   * the caller has already decided that.
   */
  readonly tick?: ChainTick;
}

export async function run(
  { run: requested, holder }: InputOf<typeof claimChainSlot>,
  ports: ClaimChainPorts,
): Promise<OutputOf<typeof claimChainSlot>> {
  const start = { ...requested, slot: normalizeSlot(requested) };
  const due =
    ports.tick === undefined || requested.reason !== 'schedule'
      ? start.slot
      : await findDueSlot(start, ports.tick, ports);
  if (due === undefined) return { run: start, outcome: 'not-due', fence: Fence.parse(1), seq: 0 };
  const run = { ...start, slot: due };
  await initOrAssertVaultNetwork(ports.vault, run.network);
  const claimed = await claimSlotLease(ports, HISTORY, holder, run);
  if (claimed.outcome === 'taken') return { run, outcome: 'taken', fence: Fence.parse(claimed.fence), seq: 0 };
  if (claimed.outcome === 'running') return { run, outcome: 'running', fence: claimed.lease.fence, seq: 0 };
  const { seq, fence } = claimed.manifest.value;
  return { run, outcome: 'sealed', fence, seq };
}

async function findDueSlot(
  requestedRun: { readonly node: string; readonly slot: string },
  configuredSchedule: ChainTick,
  ports: LeasePorts,
) {
  const settings = await readStoredOrDefaultSettings(ports.vault, requestedRun.node, configuredSchedule);
  const at = new Date(requestedRun.slot);
  const due =
    findSlotDueSinceLastTick(settings, configuredSchedule.timeZone, at, configuredSchedule.at) ??
    (settings.enabled && (await shouldStartCatchUpRun(requestedRun.node, ports)) ? at : undefined);
  return due === undefined ? undefined : toSlot(due);
}

/** True if the last run stopped at its file limit and no run is active: the next run is then due immediately. */
const shouldStartCatchUpRun = async (node: string, { vault, clock }: LeasePorts): Promise<boolean> =>
  (await findCatchUpSlotIfFileLimitReached(vault, node)) !== undefined &&
  (await findHeldLease(vault, node, clock.now())) === undefined;
