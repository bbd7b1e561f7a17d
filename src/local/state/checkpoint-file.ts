import { join } from 'node:path';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Signer } from '#core/ports.ts';
import { Checkpoint } from '#core/verify/checkpoint.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { verifySignature } from '#io/crypto/signatures.ts';
import { createJsonStore, type ValueStore } from './json-store.ts';

interface Signed {
  readonly checkpoint: Checkpoint;
  /** DER in base64, over the canonical bytes of `checkpoint`. */
  readonly signature: string;
}

/**
 * Stores a vault's newest verification checkpoint, signed, in a file below `stateDir`. A checkpoint that is unreadable
 * or not signed by `signer` counts as absent.
 */
export function createSignedCheckpointStore(
  stateDir: string,
  vaultUrl: string,
  signer: Signer,
): ValueStore<Checkpoint> {
  const file = createJsonStore<Signed>(
    join(stateDir, 'checkpoints', `${sha256(Buffer.from(vaultUrl)).slice(0, 16)}.json`),
  );
  return {
    read: async () => {
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- everything is then verified again
      const stored = await file.read().catch(() => undefined);
      const parsed = Checkpoint.safeParse(stored?.checkpoint);
      if (!parsed.success || typeof stored?.signature !== 'string') return undefined;
      const signature = Buffer.from(stored.signature, 'base64');
      const isSignatureValid = verifySignature(await signer.publicKeyPem(), toCanonicalBytes(parsed.data), signature);
      return isSignatureValid ? parsed.data : undefined;
    },
    write: async (checkpoint) => {
      if (checkpoint === undefined) return file.write(undefined);
      const signature = await signer.sign(toCanonicalBytes(checkpoint));
      await file.write({ checkpoint, signature: Buffer.from(signature).toString('base64') });
    },
  };
}
