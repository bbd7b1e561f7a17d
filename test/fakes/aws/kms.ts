import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { toCanonicalBytes } from '#core/canonical.ts';
import { type JsonOperation, ServiceFault } from '../../support/aws-json.ts';

/** Fakes KMS's GenerateDataKey and Decrypt. Each data key is bound to its encryption context. */
export function createFakeKms(): Readonly<Record<string, JsonOperation>> {
  const master = randomBytes(32);
  const deriveWrappingKey = (context: object) =>
    Buffer.from(hkdfSync('sha256', master, toCanonicalBytes(context), 'wrap', 32));
  return {
    GenerateDataKey: ({ KeyId, EncryptionContext }: { KeyId: string; EncryptionContext: object }) => {
      const plain = randomBytes(32);
      const iv = randomBytes(12);
      const cipher = createCipheriv('aes-256-gcm', deriveWrappingKey(EncryptionContext), iv);
      const wrapped = Buffer.concat([iv, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
      return { KeyId, Plaintext: plain.toString('base64'), CiphertextBlob: wrapped.toString('base64') };
    },
    Decrypt: ({ CiphertextBlob, EncryptionContext }: { CiphertextBlob: string; EncryptionContext: object }) => {
      const blob = Buffer.from(CiphertextBlob, 'base64');
      const decipher = createDecipheriv('aes-256-gcm', deriveWrappingKey(EncryptionContext), blob.subarray(0, 12));
      decipher.setAuthTag(blob.subarray(-16));
      try {
        const plain = Buffer.concat([decipher.update(blob.subarray(12, -16)), decipher.final()]);
        return { Plaintext: plain.toString('base64') };
      } catch {
        throw new ServiceFault('InvalidCiphertextException');
      }
    },
  };
}
