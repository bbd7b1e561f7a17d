import { buildMemberExecutionName } from '#core/aws/deployed-names.ts';
import { ExecutionNameTaken, type Executions } from '#core/aws/executions.ts';
import type { MemberId } from '#core/members/members.ts';
import type { Clock } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { startDeliveries } from './contract.ts';

export interface StartDeliveriesPorts {
  readonly machine: Pick<Executions, 'start'>;
  readonly clock: Clock;
}

/** At most 60 execution names can be used up in one minute, because an execution takes at least a second. */
const MAX_NAME_ATTEMPTS = 60;

export async function run(
  { page }: InputOf<typeof startDeliveries>,
  ports: StartDeliveriesPorts,
): Promise<OutputOf<typeof startDeliveries>> {
  for (const member of page) await startMemberExecution(member, ports);
  return { started: page.length };
}

/**
 * Starting is a no-op while an execution with the same name and input is running. If that execution has ended, it may
 * have missed the newest seal, so the next name is tried.
 */
async function startMemberExecution(member: MemberId, { machine, clock }: StartDeliveriesPorts): Promise<void> {
  const now = clock.now();
  for (let nth = 1; ; nth += 1) {
    try {
      await machine.start(buildMemberExecutionName(member, now, nth), { member });
      return;
    } catch (error) {
      if (!(error instanceof ExecutionNameTaken) || nth === MAX_NAME_ATTEMPTS) throw error;
    }
  }
}
