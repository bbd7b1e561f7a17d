import { tryParseJson } from '../../src/core/json.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { endLeaseIfHeld, type LeasePorts } from '../../src/vault/leases.ts';
import type { failRun } from './contract.ts';

export async function run(
  { run, fence, failure }: InputOf<typeof failRun>,
  ports: LeasePorts,
): Promise<OutputOf<typeof failRun>> {
  const error = { name: failure.Error, message: parseFailureMessage(failure) };
  await endLeaseIfHeld(ports, { node: run.node, slot: run.slot, fence }, 'failed', error);
  return { error: error.name, message: error.message };
}

/** On AWS, `Cause` is JSON with `errorMessage`. In the local runtime it is the message itself. */
function parseFailureMessage({ Error: name, Cause: cause }: InputOf<typeof failRun>['failure']): string {
  if (cause === undefined) return `${name}, without a cause: a step that timed out gives none`;
  const parsed = tryParseJson(cause);
  return typeof parsed === 'object' && parsed !== null && 'errorMessage' in parsed
    ? String(parsed.errorMessage)
    : cause;
}
