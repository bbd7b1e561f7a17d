import { ListStateMachinesCommand, type SFNClient } from '@aws-sdk/client-sfn';
import { getNamePrefix } from '../core/deployed-names.ts';
import { callStepFunctions } from './executions.ts';

/**
 * Whether the network has a state machine, and so a first stack. Stacks of the first release have no key aliases.
 * Rejects with `StepFunctionsRefused` or `StepFunctionsUnavailable`.
 */
export async function hasBackupStateMachine(client: SFNClient, network: string): Promise<boolean> {
  const prefix = getNamePrefix(network);
  for (let nextToken: string | undefined; ; ) {
    const command = new ListStateMachinesCommand({ maxResults: 1000, nextToken });
    const page = await callStepFunctions(`${prefix}*`, () => client.send(command));
    if (page.stateMachines?.some(({ name }) => name?.startsWith(prefix))) return true;
    nextToken = page.nextToken;
    if (nextToken === undefined) return false;
  }
}
