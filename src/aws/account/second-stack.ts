import {
  CloudFormationClient,
  DeleteStackCommand,
  UpdateTerminationProtectionCommand,
  waitUntilStackDeleteComplete,
} from '@aws-sdk/client-cloudformation';
import { AlreadyExistsException, CreateAliasCommand, type KMSClient } from '@aws-sdk/client-kms';
import { getNewVaultAlias } from '#core/aws/deployed-names.ts';
import { defineError, dropFailure } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { translateAwsError } from '../clients/translate-error.ts';
import { findSecondVaultStack } from '../deployment/second-vault-stack.ts';
import { callKms } from '../kms/kms-errors.ts';

export const SecondStackNotDeleted = defineError('SecondStackNotDeleted', 'external');

/**
 * Deletes the stack that made this bucket as a second vault, and with it the first account's access. The bucket, its key
 * and all copies stay. Resolves to the stack's name, or to undefined if there is none. Rejects with `SecondStackNotDeleted`.
 */
export async function deleteSecondVaultStack(region: string, bucket: string, signal: AbortSignal) {
  const client = createAwsClient(CloudFormationClient, buildClientOptions(region));
  try {
    const stack = await findSecondVaultStack(client, bucket);
    if (stack === undefined) return undefined;
    const { StackName } = stack;
    if (stack.StackStatus !== 'DELETE_IN_PROGRESS') {
      await client.send(new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: false }));
      await client.send(new DeleteStackCommand({ StackName }));
    }
    const waiting = { client, maxWaitTime: 1800, minDelay: 1, maxDelay: 10, abortSignal: signal };
    await waitUntilStackDeleteComplete(waiting, { StackName });
    return StackName;
  } catch (cause) {
    signal.throwIfAborted();
    const remedy = 'Look at its events in CloudFormation, and run this again as an administrator of that account.';
    throw translateAwsError(cause, {
      toError: ({ reason }) =>
        new SecondStackNotDeleted(`the stack of ${bucket} in ${region} is not deleted: ${reason}`, remedy),
    });
  } finally {
    client.destroy();
  }
}

/** Takes the alias without which the construct creates no vault in this account and Region. Safe to repeat. */
export async function blockNewVault(kms: KMSClient, network: string, key: string): Promise<void> {
  const command = new CreateAliasCommand({ AliasName: getNewVaultAlias(network), TargetKeyId: key });
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an earlier call has taken the alias
  await callKms(key, () => kms.send(command).catch(dropFailure(AlreadyExistsException)));
}
