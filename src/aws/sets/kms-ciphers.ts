import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter, Encryption } from '../../core/ports.ts';
import { createDeployedDecryption, createDeployedEncryption } from '../kms-age.ts';
import { createKmsUnwrapper } from '../kms-envelope.ts';
import { createProxyAwareRequestHandler } from '../request-handler.ts';

const createClient = () => new KMSClient({ requestHandler: createProxyAwareRequestHandler({}) });

export const openDeployedEncryption = (keyArn: string, recipients: readonly string[]): Encryption =>
  createDeployedEncryption(createClient(), keyArn, recipients);

/** Decrypts files written by a backup on AWS, with the caller's KMS permissions. Calls KMS only once bytes are read. */
export const createKmsDecryption = (): ByteFilter => createDeployedDecryption(createKmsUnwrapper(createClient()));
