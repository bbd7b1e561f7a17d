import { memberExecutionName } from '../../src/core/deployed-names.ts';
import { ExecutionNameTaken, type Executions } from '../../src/core/executions.ts';
import type { MemberId } from '../../src/core/members/members.ts';
import type { Clock } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { startDeliveries } from './contract.ts';

export interface StartDeliveriesPorts {
  readonly machine: Pick<Executions, 'start'>;
  readonly clock: Clock;
}

/** Names within one minute: an execution takes at least a second. */
const MOST_NAMES = 60;

export async function run(
  { page }: InputOf<typeof startDeliveries>,
  ports: StartDeliveriesPorts,
): Promise<OutputOf<typeof startDeliveries>> {
  for (const member of page) await start(member, ports);
  return { started: page.length };
}

/**
 * Starts an execution for a member. While one runs, a call with the same name and input starts no other. If it has
 * ended, it may have missed the newest seal, so the next name is used.
 */
async function start(member: MemberId, { machine, clock }: StartDeliveriesPorts): Promise<void> {
  const now = clock.now();
  for (let nth = 1; ; nth += 1) {
    try {
      await machine.start(memberExecutionName(member, now, nth), { member });
      return;
    } catch (error) {
      if (!(error instanceof ExecutionNameTaken) || nth === MOST_NAMES) throw error;
    }
  }
}
