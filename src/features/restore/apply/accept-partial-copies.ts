import type { Loss } from '#core/audit/audit.ts';
import type { Result } from '#core/evidence/record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listCitedObjects } from '#vault/files/cited-objects.ts';
import { getTombstoneKey } from '#vault/layout/layout.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';
import { readManifestIfIntact } from '#vault/logs/manifests.ts';
import type { SigningPorts } from '#vault/logs/trust.ts';
import { acceptLoss } from '#vault/sets/accepted-losses.ts';
import type { Context } from '../../shared/context.ts';
import { tryRecordResults } from '../../shared/evidence/evidence.ts';

/**
 * Accepts the lost files of the copies that only the second vault kept, or the next read of their remains would report
 * new damage. The statements name no person, so retention does not take these copies as given up.
 */
export async function acceptPartialCopies(
  ctx: Context,
  signing: SigningPorts,
  second: Vault,
  losses: readonly Loss[],
): Promise<void> {
  for (const { code, node, seq } of losses) {
    if (code !== 'BACKUP_LOST' || node === undefined || seq === undefined) continue;

    const manifest = (await readManifestIfIntact(signing.vault, node, seq))?.value;
    if (manifest === undefined || (await signing.vault.stat(getTombstoneKey(node, seq))) === undefined) continue;

    const lost = await listLostParts(second, manifest);
    if (lost.length === 0) continue;

    // This comes first, because damage that is recorded after an acceptance counts as new.
    const results = lost.map(
      (file): Result => ({ kind: 'damaged', vault: 'second', seq, file, text: `${file} is missing or incomplete` }),
    );
    await tryRecordResults(ctx, 'audit', new Map([[node, results]]));
    await acceptLoss(signing, { manifest, defects: lost.map((about) => ({ about })) }, 'second');
  }
}

/** Empty if nothing is left of the copy, because nobody reads it then. */
async function listLostParts(second: Vault, manifest: Manifest): Promise<string[]> {
  const files = (await listCitedObjects(second, manifest)).filter(({ key }) => isKeyOfKind(key, 'artifact', 'chunk'));
  const sizes = await mapConcurrent(files, async ({ key }) => (await second.stat(key))?.size);
  if (sizes.every((size) => size === undefined)) return [];

  return files.filter(({ size }, index) => size !== sizes[index]).map(({ key }) => key);
}
