import { DescribeKeyCommand, KMSClient, type KMSClientConfig } from '@aws-sdk/client-kms';
import { type KeySight, KmsUnavailable } from '../core/kms.ts';
import { callKms, KmsKeyUnusable } from './kms-errors.ts';

/** "While the key state is Updating, you can use the keys in cryptographic operations" (UpdatePrimaryRegion, KMS). */
const USABLE = ['Enabled', 'Updating'];

/**
 * Why a key is in danger, such as `PendingDeletion`; undefined if it can be used. A key that we may not look at counts
 * as in danger. Rejects with `KmsUnavailable`.
 */
export async function keyFault(client: KMSClient, keyArn: string): Promise<string | undefined> {
  try {
    const { KeyMetadata } = await callKms(keyArn, () => client.send(new DescribeKeyCommand({ KeyId: keyArn })));
    const { KeyState = 'no state', DeletionDate } = KeyMetadata ?? {};
    if (USABLE.includes(KeyState)) return undefined;
    return DeletionDate === undefined ? KeyState : `${KeyState}, due ${DeletionDate.toISOString()}`;
  } catch (error) {
    if (error instanceof KmsKeyUnusable) return error.reason;
    throw error;
  }
}

const OF_AWS = /^(?:arn:[^:]+:kms:|alias\/|mrk-|[0-9a-f]{8}-)/;
const ARN = /^arn:[^:]+:kms:([^:]+):\d+:/;

/**
 * Looks at a key that a node or an earlier config uses. It may be in another Region, account or cloud. `clientFor`: a
 * client for a Region, or for the default one.
 */
export async function keySight(clientFor: (region?: string) => KMSClient, key: string): Promise<KeySight> {
  if (!OF_AWS.test(key)) return { unseen: 'it is not in AWS KMS' };
  const region = ARN.exec(key)?.[1];
  const fault = await keyFault(clientFor(region), key).catch((error: unknown) => {
    if (error instanceof KmsUnavailable) return error;
    throw error;
  });
  if (fault instanceof KmsUnavailable) return { unseen: fault.message };
  if (fault === undefined) return {};
  // An id without a Region may be that of a key elsewhere.
  const isElsewhere = fault === 'AccessDeniedException' || (region === undefined && fault === 'NotFoundException');
  return isElsewhere ? { unseen: fault } : { fault };
}

/** `keySight` with one client for each Region. */
export function keyLooker(options: KMSClientConfig = {}): (key: string) => Promise<KeySight> {
  const clients = new Map<string | undefined, KMSClient>();
  const clientFor = (region?: string): KMSClient => {
    const client = clients.get(region) ?? new KMSClient({ ...options, ...(region !== undefined && { region }) });
    clients.set(region, client);
    return client;
  };
  return (key) => keySight(clientFor, key);
}

/** The ARN of the key that an alias names. Undefined if there is no such alias, or we may not look. */
export async function keyArnOf(client: KMSClient, alias: string): Promise<string | undefined> {
  try {
    return (await callKms(alias, () => client.send(new DescribeKeyCommand({ KeyId: alias })))).KeyMetadata?.Arn;
  } catch (error) {
    if (error instanceof KmsKeyUnusable) return undefined;
    throw error;
  }
}
