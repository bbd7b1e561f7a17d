import { DescribeKeyCommand, KMSClient, type KMSClientConfig } from '@aws-sdk/client-kms';
import { findDenial, isLimitOnCaller } from '#core/aws/denial.ts';
import { type KmsKeyStatus, KmsUnavailable } from '#core/aws/kms.ts';
import { dropFailure } from '#core/errors.ts';
import { memoize } from '#io/async/memoize.ts';
import { parseArnRegion } from '../clients/arn-client.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { callKms, KmsKeyUnusable } from './kms-errors.ts';

/** Rejects with `KmsKeyUnusable` or `KmsUnavailable`. */
export const describeKey = async (client: KMSClient, KeyId: string) =>
  (await callKms(KeyId, () => client.send(new DescribeKeyCommand({ KeyId })))).KeyMetadata;

/** Other accounts can never use an AWS managed key, such as `aws/rds`. Rejects like `describeKey`. */
export const isAwsManagedKey = async (client: KMSClient, kmsKey: string): Promise<boolean> =>
  (await describeKey(client, kmsKey))?.KeyManager === 'AWS';

/**
 * For a role that IAM allows to describe its account's keys. The policy of an AWS managed key allows that too, so a key
 * that refuses it is customer managed. Rejects with `KmsUnavailable`, or with `KmsKeyUnusable` if a limit on the role
 * denies the call, which says nothing about the key.
 */
export const createAwsManagedKeyCheck = (client: KMSClient) => (kmsKey: string) =>
  isAwsManagedKey(client, kmsKey).catch((error: unknown) => {
    if (!(error instanceof KmsKeyUnusable) || isLimitOnCaller(findDenial(error))) throw error;
    return false;
  });

/** "While the key state is Updating, you can use the keys in cryptographic operations" (UpdatePrimaryRegion, KMS). */
const USABLE_STATES = ['Enabled', 'Updating'];

/**
 * Returns why a key is at risk, such as `PendingDeletion`, or undefined if it is usable. A key that we may not describe
 * counts as at risk. Rejects with `KmsUnavailable`.
 */
export async function findKeyUnusableReason(client: KMSClient, keyArn: string): Promise<string | undefined> {
  try {
    const { KeyState = 'no state', DeletionDate } = (await describeKey(client, keyArn)) ?? {};
    if (USABLE_STATES.includes(KeyState)) return undefined;
    return DeletionDate === undefined ? KeyState : `${KeyState}, due ${DeletionDate.toISOString()}`;
  } catch (error) {
    if (error instanceof KmsKeyUnusable) return error.reason;
    throw error;
  }
}

const AWS_KEY_PATTERN = /^(?:arn:[^:]+:kms:|alias\/|mrk-|[0-9a-f]{8}-)/;

/**
 * Inspects a key that a node or an earlier config uses. The key may be in another Region, account or cloud.
 * Caches one client per Region.
 */
export function createKeyInspector(options: KMSClientConfig = {}): (key: string) => Promise<KmsKeyStatus> {
  const getClient = memoize((region?: string) =>
    createAwsClient(KMSClient, { ...options, ...(region !== undefined && { region }) }),
  );
  return async (keyIdOrArn) => {
    if (!AWS_KEY_PATTERN.test(keyIdOrArn)) return { unseen: 'it is not in AWS KMS' };
    const region = parseArnRegion(keyIdOrArn);
    const fault = await findKeyUnusableReason(getClient(region), keyIdOrArn).catch((error: unknown) => {
      if (error instanceof KmsUnavailable) return error;
      throw error;
    });
    if (fault instanceof KmsUnavailable) return { unseen: fault.message };
    if (fault === undefined) return {};
    // A key id without a Region may refer to a key in another Region.
    const isElsewhere = fault === 'AccessDeniedException' || (region === undefined && fault === 'NotFoundException');
    return isElsewhere ? { unseen: fault } : { fault };
  };
}

/** Returns the ARN of the alias's target key. Undefined if the alias does not exist or access is denied. */
export async function tryResolveKeyAliasToArn(client: KMSClient, alias: string): Promise<string | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the callers then find the key by its description, or by its secrets
  return (await describeKey(client, alias).catch(dropFailure(KmsKeyUnusable)))?.Arn;
}
