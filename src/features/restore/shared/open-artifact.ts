import type { ByteFilter } from '#core/ports.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { CUSTOM_DUMP } from '#io/postgres/dumps/dump.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';

const FIRST_RANGE_BYTES = 32 * 1024;

/** For a reader that stops early. It asks for growing ranges, because a bucket would send megabytes ahead. */
export function openArtifactStart(
  { vault, decrypt }: { readonly vault: Vault; readonly decrypt?: ByteFilter | undefined },
  artifact: Artifact,
): AsyncIterable<Uint8Array> {
  async function* read(key: string): AsyncGenerator<Uint8Array> {
    for (let at = 0, end = 0; at === end;) {
      end = at + Math.max(Math.floor(at / 4), FIRST_RANGE_BYTES);
      for await (const chunk of vault.read(key, { start: at, end: end - 1 })) {
        at += chunk.length;
        yield chunk;
      }
    }
  }
  return openDecodedArtifactStream({ ...forwardVault(vault), read }, artifact, decrypt);
}

/** Whether `pg_restore` can read it. */
export const isCustomDump = ({ content }: Artifact): boolean => content === CUSTOM_DUMP;

/** Opens an artifact for a restore. Only the loader of custom-format dumps copies each chunk, so that it can be freed. */
export const openArtifactForRestore = (
  { vault, decrypt }: { readonly vault: Vault; readonly decrypt?: ByteFilter | undefined },
  artifact: Artifact,
): AsyncIterable<Uint8Array> =>
  openDecodedArtifactStream(vault, artifact, decrypt, { reuseBuffer: isCustomDump(artifact) });

export const hasEncryptedArtifact = ({ components }: RestorePlan): boolean =>
  components.some(({ artifact }) => artifact.encodings.some((each) => each === 'age' || each === 'kms-envelope-v1'));
