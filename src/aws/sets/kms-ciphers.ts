import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter, Encryption } from '#core/ports.ts';
import { memoize } from '#io/async/memoize.ts';
import { buildClientOptionsFor } from '../clients/arn-client.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { createDeployedDecryption, createDeployedEncryption } from '../kms/kms-age.ts';
import { createKmsUnwrapper } from '../kms/kms-envelope.ts';

export const openDeployedEncryption = (keyArn: string, recipients: readonly string[]): Encryption =>
  createDeployedEncryption(createAwsClient(KMSClient, buildClientOptionsFor(keyArn)), keyArn, recipients);

/** Decrypts files written by a backup on AWS, with the caller's KMS permissions. Calls KMS only once bytes are read. */
export function createKmsDecryption(): ByteFilter {
  const getUnwrapper = memoize((key: string) =>
    createKmsUnwrapper(createAwsClient(KMSClient, buildClientOptionsFor(key))),
  );
  return createDeployedDecryption((header) => getUnwrapper(header.key)(header));
}
