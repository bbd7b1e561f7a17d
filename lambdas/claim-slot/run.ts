import { findOpenMaintenance } from '#core/alarms/maintenance.ts';
import { readOrElse } from '#core/errors.ts';
import { Fence, formatSetId } from '#core/names.ts';
import { normalizeRunRequest, type Run } from '#core/sets/run.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { createSchedule } from '#core/time/schedule.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { claimSlotLease, type LeasePorts } from '#vault/records/leases.ts';
import { readMaintenanceIfAny } from '#vault/records/maintenance.ts';
import type { claimSlot } from './contract.ts';
import { omitNotStarted, type SuccessorPorts } from './successors.ts';

export interface ClaimSlotPorts extends LeasePorts {
  /** The keys that may announce maintenance. Absent for `serve`, which looks before it prepares a run. */
  readonly readKeys?: () => Promise<readonly string[]>;
  /** Absent on one machine, where a run is prepared without a successor that has not started. */
  readonly successors?: SuccessorPorts;
}

export async function run(
  { run: requested, holder }: InputOf<typeof claimSlot>,
  ports: ClaimSlotPorts,
): Promise<OutputOf<typeof claimSlot>> {
  const run = normalizeRunRequest(requested);
  await initOrAssertVaultNetwork(ports.vault, run.network);
  if (!isDue(run) || (await isPostponed(run, ports)))
    return { run, outcome: 'postponed', fence: Fence.parse(1), set: '' };

  // This comes first, because a failure after the claim would leave the lease held.
  const started = await omitNotStarted(run, ports.vault, ports.successors);
  const claimed = await claimSlotLease(ports, SETS, holder, run);
  if (claimed.outcome === 'taken')
    return { run: started, outcome: 'taken', fence: Fence.parse(claimed.fence), set: '' };
  if (claimed.outcome === 'running') return { run, outcome: 'running', fence: claimed.lease.fence, set: '' };
  const { node, seq, fence } = claimed.manifest.value;
  return { run, outcome: 'sealed', fence, set: formatSetId(node, seq) };
}

/** EventBridge keeps a schedule only to the minute, so its scheduled time may have seconds. */
const PRECISION_MS = 60_000;

/** EventBridge starts a schedule of several days daily, and some runs an hour beside their time when clocks change. */
function isDue({ slot, schedule, at }: Run): boolean {
  if (schedule === undefined || at === undefined) return true;
  const due = createSchedule(schedule.everySeconds, schedule.timeZone, at).last(new Date(slot));
  return Date.parse(slot) - due.getTime() < PRECISION_MS;
}

/** A run that a person starts has no `schedule`, and never waits. */
async function isPostponed({ node, schedule }: Run, { vault, clock, readKeys }: ClaimSlotPorts): Promise<boolean> {
  if (schedule === undefined || readKeys === undefined) return false;
  const all = await readOrElse(
    async () => readMaintenanceIfAny(vault, readKeys, clock.now()),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a backup too many is the smaller harm
    () => undefined,
  );
  return findOpenMaintenance(all ?? [], node, clock.now()) !== undefined;
}
