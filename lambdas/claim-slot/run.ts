import { Fence, formatSetId } from '../../src/core/names.ts';
import { normalizeRunRequest } from '../../src/core/sets/run.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { initOrAssertVaultNetwork } from '../../src/vault/format.ts';
import { claimSlotLease, type LeasePorts } from '../../src/vault/leases.ts';
import { SETS } from '../../src/vault/manifest-log.ts';
import type { claimSlot } from './contract.ts';

export async function run(
  { run: requested, holder }: InputOf<typeof claimSlot>,
  ports: LeasePorts,
): Promise<OutputOf<typeof claimSlot>> {
  const run = normalizeRunRequest(requested);
  await initOrAssertVaultNetwork(ports.vault, run.network);
  const claimed = await claimSlotLease(ports, SETS, holder, run);
  if (claimed.outcome === 'taken') return { run, outcome: 'taken', fence: Fence.parse(claimed.fence), set: '' };
  if (claimed.outcome === 'running') return { run, outcome: 'running', fence: claimed.lease.fence, set: '' };
  const { node, seq, fence } = claimed.manifest.value;
  return { run, outcome: 'sealed', fence, set: formatSetId(node, seq) };
}
