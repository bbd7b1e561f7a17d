import { type ChainTick, slotOfTick } from '../../src/core/chain/settings.ts';
import { Fence } from '../../src/core/names.ts';
import { slotAt } from '../../src/core/schedule.ts';
import { slotOf } from '../../src/core/sets/run.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { HISTORY } from '../../src/vault/chain/history.ts';
import { unfinishedSlot } from '../../src/vault/chain/newest-history.ts';
import { heldLease } from '../../src/vault/chain/progress.ts';
import { currentSettings } from '../../src/vault/chain/settings.ts';
import { claimVaultFormat } from '../../src/vault/format.ts';
import { claim, type LeasePorts } from '../../src/vault/leases.ts';
import type { claimChainSlot } from './contract.ts';

export interface ClaimChainPorts extends LeasePorts {
  /**
   * The settings from the config, if a schedule starts runs every hour. Absent: the caller has checked that a run is
   * due.
   */
  readonly tick?: ChainTick;
}

export async function run(
  { run: asked, holder }: InputOf<typeof claimChainSlot>,
  ports: ClaimChainPorts,
): Promise<OutputOf<typeof claimChainSlot>> {
  const start = { ...asked, slot: slotOf(asked) };
  const due =
    ports.tick === undefined || asked.reason !== 'schedule' ? start.slot : await dueSlot(start, ports.tick, ports);
  if (due === undefined) return { run: start, outcome: 'not-due', fence: Fence.parse(1), seq: 0 };
  const run = { ...start, slot: due };
  await claimVaultFormat(ports.vault, run.network);
  const claimed = await claim(ports, HISTORY, holder, run);
  if (claimed.outcome === 'taken') return { run, outcome: 'taken', fence: Fence.parse(claimed.fence), seq: 0 };
  if (claimed.outcome === 'running') return { run, outcome: 'running', fence: claimed.lease.fence, seq: 0 };
  const { seq, fence } = claimed.manifest.value;
  return { run, outcome: 'sealed', fence, seq };
}

async function dueSlot(start: { readonly node: string; readonly slot: string }, tick: ChainTick, ports: LeasePorts) {
  const settings = await currentSettings(ports.vault, start.node, tick);
  const at = new Date(start.slot);
  const due =
    slotOfTick(settings, tick.timeZone, at) ?? (settings.enabled && (await goesOn(start.node, ports)) ? at : undefined);
  return due === undefined ? undefined : slotAt(due);
}

/** If the last run stopped at its limit, the next one is due at once, unless one is running. */
const goesOn = async (node: string, { vault, clock }: LeasePorts): Promise<boolean> =>
  (await unfinishedSlot(vault, node)) !== undefined && (await heldLease(vault, node, clock.now())) === undefined;
