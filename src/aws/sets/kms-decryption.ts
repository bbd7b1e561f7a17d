import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter } from '../../core/ports.ts';
import { createEnvelopeDecryption, createKmsUnwrapper } from '../kms-envelope.ts';
import { createProxyAwareRequestHandler } from '../request-handler.ts';

/** Decrypts files written by a backup on AWS, with the caller's KMS permissions. Calls KMS only once bytes are read. */
export const createKmsDecryption = (): ByteFilter =>
  createEnvelopeDecryption(createKmsUnwrapper(new KMSClient({ requestHandler: createProxyAwareRequestHandler({}) })));
