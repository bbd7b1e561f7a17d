import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter, Encryption } from '../../core/ports.ts';
import { buildClientOptionsFor } from '../arn-client.ts';
import { createDeployedDecryption, createDeployedEncryption } from '../kms-age.ts';
import { createKmsUnwrapper } from '../kms-envelope.ts';

export const openDeployedEncryption = (keyArn: string, recipients: readonly string[]): Encryption =>
  createDeployedEncryption(new KMSClient(buildClientOptionsFor(keyArn)), keyArn, recipients);

/** Decrypts files written by a backup on AWS, with the caller's KMS permissions. Calls KMS only once bytes are read. */
export function createKmsDecryption(): ByteFilter {
  const clients = new Map<string, KMSClient>();
  return createDeployedDecryption((header) => {
    const client = clients.get(header.key) ?? new KMSClient(buildClientOptionsFor(header.key));
    clients.set(header.key, client);
    return createKmsUnwrapper(client)(header);
  });
}
