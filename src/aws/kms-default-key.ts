import { DescribeKeyCommand, type KMSClient } from '@aws-sdk/client-kms';
import { callKms } from './kms-errors.ts';

/** Returns a check for AWS managed keys, such as `aws/rds`. Other accounts can never use such a key. */
export const createAwsManagedKeyCheck =
  (client: KMSClient) =>
  async (kmsKey: string): Promise<boolean> => {
    const command = new DescribeKeyCommand({ KeyId: kmsKey });
    const { KeyMetadata } = await callKms(kmsKey, () => client.send(command));
    return KeyMetadata?.KeyManager === 'AWS';
  };
