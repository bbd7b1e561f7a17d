import type { Backup } from '#core/decision/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { type CitedObject, hashObject, listCitedObjects } from './cited-objects.ts';

/** What reading every byte of a backup has shown. */
export interface InspectedFiles extends Pick<Backup, 'isWholeElsewhere'> {
  readonly whole: readonly CitedObject[];
  /** The files that are missing or have changed. */
  readonly damaged: readonly CitedObject[];
  /** Why the other vault's copy of a damaged file was not read. */
  readonly otherVaultError?: VaultUnavailable;
}

/** By backup number. A cold backup was not read, so what is on record about it stands. */
export type Inspections = ReadonlyMap<number, InspectedFiles | 'cold'>;

/**
 * Creates a function that reads a backup's files, and looks for the damaged ones in the other vault. `openOther`
 * resolves to undefined without one, and rejects with `VaultUnavailable`. Shared chunks are read once.
 */
export function createFileInspector(vault: Vault, openOther: () => Promise<Vault | undefined>, signal: AbortSignal) {
  const hash = memoize((key: string) => hashObject(vault, key, signal));
  const inspect = async (manifest: Manifest, listedIn: Vault): Promise<InspectedFiles> => {
    const found = { whole: [] as CitedObject[], damaged: [] as CitedObject[] };
    for (const file of await listCitedObjects(listedIn, manifest))
      found[(await hash(file.key)) === file.sha256 ? 'whole' : 'damaged'].push(file);
    return found;
  };
  return async (manifest: Manifest): Promise<InspectedFiles> => {
    const own = await inspect(manifest, vault);
    try {
      const other = own.damaged.length === 0 ? undefined : await openOther();
      if (other === undefined) return own;
      // If a list of chunks is damaged here, only the other vault names the chunks.
      const listedThere = await inspect(manifest, other);
      for (const { key, sha256 } of [...own.damaged, ...listedThere.damaged])
        if ((await hashObject(other, key, signal)) !== sha256) return own;
      const damaged = new Map([...listedThere.damaged, ...own.damaged].map((file) => [file.key, file]));
      return { ...own, damaged: [...damaged.values()], isWholeElsewhere: true };
    } catch (error) {
      if (error instanceof VaultUnavailable) return { ...own, isWholeElsewhere: 'unknown', otherVaultError: error };
      throw error;
    }
  };
}
