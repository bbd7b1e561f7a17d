import * as z from 'zod';

/** What each upload asks S3 to encrypt the object with. `aws:kms` stands for the bucket's own KMS key. */
export const ServerSideEncryption = z.union(
  [
    z.enum(['AES256', 'aws:kms']),
    z.strictObject({
      kmsKey: z
        .string()
        .regex(/^[!-~]{1,2048}$/, { error: 'write the ARN of a KMS key' })
        .describe('The ARN of a KMS key, or the name of a key on another S3 server'),
    }),
  ],
  { error: 'write AES256, aws:kms or { kmsKey: ARN }' },
);
export type ServerSideEncryption = z.infer<typeof ServerSideEncryption>;

export const getKmsKey = (encryption: ServerSideEncryption | undefined): string | undefined =>
  typeof encryption === 'object' ? encryption.kmsKey : undefined;

export const getAlgorithm = (encryption: ServerSideEncryption): 'AES256' | 'aws:kms' =>
  typeof encryption === 'object' ? 'aws:kms' : encryption;

/** The setting as one word, for an environment variable or a prop: the key if it has one, or else the algorithm. */
export const formatEncryption = (encryption: ServerSideEncryption): string =>
  getKmsKey(encryption) ?? getAlgorithm(encryption);

/** The reverse of `formatEncryption`. */
export function parseEncryption(word: string | undefined): ServerSideEncryption | undefined {
  return word === undefined || word === 'AES256' || word === 'aws:kms' ? word : { kmsKey: word };
}
