import type { Captures } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { confirmLease, type LeasePorts } from '#vault/records/leases.ts';
import type { pollCapture } from './contract.ts';

/**
 * How long the step itself waits if the workflow does not wait between polls (`pollSeconds` is 0). Kept short, so
 * that the lease is renewed in time.
 */
const WAIT_INSIDE_SECONDS = 20;

export interface PollCapturePorts extends LeasePorts {
  readonly captures: Pick<Captures, 'poll'>;
  /** Logs a warning. Default: none is logged. */
  readonly warn?: (message: string, facts: Readonly<Record<string, string>>) => void;
}

export async function run(
  { ticket, handle }: InputOf<typeof pollCapture>,
  ports: PollCapturePorts,
): Promise<OutputOf<typeof pollCapture>> {
  await confirmLease(ports, ticket);
  const inside = ticket.pollSeconds === 0;
  const { ended, lookAgainSeconds, warning } = await ports.captures.poll(handle, inside ? WAIT_INSIDE_SECONDS : 0);
  const { node, slot, component } = ticket;
  if (warning !== undefined) ports.warn?.(warning, { node, slot, component });
  return { ended, waitSeconds: inside || ended ? 0 : (lookAgainSeconds ?? ticket.pollSeconds) };
}
