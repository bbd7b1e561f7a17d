import { ListStateMachinesCommand, type SFNClient } from '@aws-sdk/client-sfn';
import { backupMachineName } from '../core/deployed-names.ts';
import { translated } from './executions.ts';

/**
 * Whether the network's state machine for backups exists. A first stack of any version has it, but one of the first
 * release has no aliases of keys. Rejects with `StepFunctionsRefused` or `StepFunctionsUnavailable`.
 */
export async function hasBackupMachine(client: SFNClient, network: string): Promise<boolean> {
  const wanted = backupMachineName(network);
  for (let nextToken: string | undefined; ; ) {
    const command = new ListStateMachinesCommand({ maxResults: 1000, nextToken });
    const page = await translated(wanted, () => client.send(command));
    if (page.stateMachines?.some(({ name }) => name === wanted)) return true;
    nextToken = page.nextToken;
    if (nextToken === undefined) return false;
  }
}
