import { parseCause } from '#core/aws/executions.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { endLeaseIfHeld, type LeasePorts } from '#vault/records/leases.ts';
import type { failRun } from './contract.ts';

export async function run(
  { run, fence, failure: { Error: name, Cause: cause } }: InputOf<typeof failRun>,
  ports: LeasePorts,
): Promise<OutputOf<typeof failRun>> {
  const error = { name, ...parseCause(cause) };
  await endLeaseIfHeld(ports, { node: run.node, slot: run.slot, fence }, 'failed', error);
  return { error: name, message: error.message };
}
