import { join } from 'node:path';
import { canonicalBytes } from '../core/canonical.ts';
import { Checkpoint } from '../core/checkpoint.ts';
import type { Signer } from '../core/ports.ts';
import { sha256 } from '../io/digest.ts';
import { verifySignature } from '../io/signatures.ts';
import { type Kept, keptIn } from './kept-file.ts';

interface Signed {
  readonly checkpoint: Checkpoint;
  /** DER in base64, over the canonical bytes of `checkpoint`. */
  readonly signature: string;
}

/**
 * The newest checkpoint of a vault, in a file below the folder `state`. It is signed, and one that this signer has not signed
 * counts as absent, like one that cannot be read.
 */
export function checkpointIn(state: string, vault: string, signer: Signer): Kept<Checkpoint> {
  const file = keptIn<Signed>(join(state, 'checkpoints', `${sha256(Buffer.from(vault)).slice(0, 16)}.json`));
  return {
    read: async () => {
      const kept = await file.read().catch(() => undefined);
      const parsed = Checkpoint.safeParse(kept?.checkpoint);
      if (!parsed.success || typeof kept?.signature !== 'string') return undefined;
      const signature = Buffer.from(kept.signature, 'base64');
      const isOurs = verifySignature(await signer.publicKeyPem(), canonicalBytes(parsed.data), signature);
      return isOurs ? parsed.data : undefined;
    },
    write: async (checkpoint) => {
      if (checkpoint === undefined) return file.write(undefined);
      const signature = await signer.sign(canonicalBytes(checkpoint));
      await file.write({ checkpoint, signature: Buffer.from(signature).toString('base64') });
    },
  };
}
