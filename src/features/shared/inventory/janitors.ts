import type { Config } from '#config/schema.ts';
import type { BackupKind } from '#core/kinds/kind.ts';
import { getKindOfId } from '#core/kinds/kinds.ts';
import { PGBACKREST } from '#core/kinds/pgbackrest.ts';
import { VOLUME } from '#core/kinds/volume.ts';
import { getLocation, type VolumeJanitor } from '#core/sets/volumes.ts';
import type { BaseContext } from '../context.ts';
import { openVolumeJanitor } from './node-snapshots.ts';
import { openRepositoryJanitors } from './pgbackrest.ts';

type NodeOfConfig = [ctx: Pick<BaseContext, 'childEnv' | 'signal'>, config: Config, name: string];
/** By location. The janitor of `undefined` has all locations of its kind. */
type Janitors = Iterable<readonly [string | undefined, VolumeJanitor | undefined]>;

/** What lists and expires a node's data, for each kind of backup with `keptBy: 'janitor'`. */
export const JANITORS = new Map<BackupKind, (...node: NodeOfConfig) => Janitors | Promise<Janitors>>([
  [PGBACKREST, openRepositoryJanitors],
  [VOLUME, async (...node) => [[undefined, await openVolumeJanitor(...node)]]],
]);

export async function openPhysicalBackupJanitors(...node: NodeOfConfig) {
  const all: { kind: BackupKind; location: string | undefined; janitor: VolumeJanitor }[] = [];
  for (const [kind, open] of JANITORS)
    for (const [location, janitor] of await open(...node)) if (janitor) all.push({ kind, location, janitor });
  return all;
}

/** One janitor for all of a node's data outside the vault. Undefined if it has none. */
export async function openPhysicalBackupJanitor(...node: NodeOfConfig): Promise<VolumeJanitor | undefined> {
  const all = await openPhysicalBackupJanitors(...node);
  if (all.length === 0) return undefined;
  return {
    list: async (name) => {
      const listings = await Promise.all(all.map(({ janitor }) => janitor.list(name)));
      return {
        places: new Set(listings.flatMap(({ places }) => [...places])),
        snapshots: listings.flatMap(({ snapshots }) => snapshots),
        findRetained: listings.find(({ findRetained }) => findRetained !== undefined)?.findRetained,
      };
    },
    remove: async (backup) => {
      const at = getLocation(backup.id);
      const found = all.find(({ kind, location = at }) => kind === getKindOfId(backup.id) && location === at);
      if (found === undefined) throw new TypeError(`${backup.id} is in no place of the config`);
      return found.janitor.remove(backup);
    },
  };
}
