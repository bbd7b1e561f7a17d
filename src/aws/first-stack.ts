import { ListStateMachinesCommand, type SFNClient } from '@aws-sdk/client-sfn';
import { getBackupMachineName } from '../core/deployed-names.ts';
import { callStepFunctions } from './executions.ts';

/**
 * Whether the network's backup state machine exists. Every version of the first stack has one, whereas stacks of the
 * first release have no key aliases. Rejects with `StepFunctionsRefused` or `StepFunctionsUnavailable`.
 */
export async function hasBackupStateMachine(client: SFNClient, network: string): Promise<boolean> {
  const wanted = getBackupMachineName(network);
  for (let nextToken: string | undefined; ; ) {
    const command = new ListStateMachinesCommand({ maxResults: 1000, nextToken });
    const page = await callStepFunctions(wanted, () => client.send(command));
    if (page.stateMachines?.some(({ name }) => name === wanted)) return true;
    nextToken = page.nextToken;
    if (nextToken === undefined) return false;
  }
}
