import type { CaptureOrder, Encryption } from '#core/ports.ts';
import { type Artifact, Captured } from '#core/sets/receipts.ts';
import { buildRecipientsNote } from '#core/sets/recipients.ts';
import { KeyTaken, type Vault } from '#core/vault.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import type { CaptureTracker, DeployedSource } from './deployed-source.ts';

/** Stores bytes compressed and encrypted. */
export type StoreBytes = (bytes: Uint8Array, form: { readonly content: string }) => Promise<Artifact>;

/** A component that one call of a Lambda can capture. */
export interface LambdaSource {
  readonly kind: string;
  readonly at: string;
  readonly take: (store: StoreBytes, order: CaptureOrder) => Promise<Captured>;
}

export interface LambdaStorage {
  readonly vault: Vault;
  readonly encryption: Encryption;
}

/**
 * A source that `start` captures completely, so that no secret outlives the invocation. The handle is the finished
 * capture, which `poll` and `finish` only parse. A repeated `start` captures again under the next free key, and
 * retention removes the earlier file.
 */
export const createLambdaSource = ({ kind, at, take }: LambdaSource, storage: LambdaStorage): DeployedSource => ({
  kind,
  at,
  start: async (order) => {
    const captured = await take((bytes, { content }) => storeUnderNextFreeKey(storage, order, bytes, content), order);
    const notes = { ...captured.notes, ...buildRecipientsNote(storage.encryption.recipients ?? []) };
    return JSON.stringify({ ...captured, notes });
  },
});

/** The tracker for captures that finished in `start`. Their handle is the capture result as JSON. */
export function createFinishedCaptureTracker(): CaptureTracker {
  const parseCaptured = (handle: string) => Captured.parse(JSON.parse(handle));
  const sumPlainBytes = ({ artifacts }: Captured) => artifacts.reduce((sum, { plain }) => sum + plain.size, 0);
  return {
    poll: async (handle) => ({ ended: true, progress: { bytes: sumPlainBytes(parseCaptured(handle)) } }),
    finish: async (handle) => parseCaptured(handle),
    // Nothing to verify: these captures write only to the vault.
    attest: async () => {},
  };
}

/** How many numbered keys to try. Exceeds the number of tries of one step (`lib/sets/backup-workflow.ts`). */
const MAX_KEY_ATTEMPTS = 9;

async function storeUnderNextFreeKey(
  { vault, encryption }: LambdaStorage,
  { network, node, slot, component, prefix }: CaptureOrder,
  bytes: Uint8Array,
  contentType: string,
): Promise<Artifact> {
  const context = { network, node, slot, component, content: contentType };
  for (let n = 1; ; n++) {
    const key = `${prefix}${component}${n === 1 ? '' : `.${n}`}.gz.sealed`;
    try {
      return await storeArtifact(vault, key, toByteStream(bytes), {
        content: contentType,
        compress: 'gzip',
        encryption,
        context,
      });
    } catch (error) {
      if (!(error instanceof KeyTaken) || n === MAX_KEY_ATTEMPTS) throw error;
    }
  }
}
