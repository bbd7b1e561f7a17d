import { isSetNode } from '../../config/order.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { getVolumeSnapshotId, type VolumeListing, wasLocationListed } from '../../core/sets/volumes.ts';
import type { VaultContext } from '../shared/context.ts';
import { openVolumeJanitor } from '../shared/node-snapshots.ts';

/**
 * Creates a function that checks that a set's volume snapshots still exist. The vault has only their names, so the
 * result is `unknown` without a config that says where they are.
 */
export function createVolumeSnapshotVerifier(ctx: VaultContext): (set: Manifest) => Promise<Finding[]> {
  const lists = new Map<string, Promise<VolumeListing | string>>();
  return async (set) => {
    const needed = Map.groupBy(set.components, ({ component }) => getVolumeSnapshotId(set, component));
    needed.delete(undefined);
    if (needed.size === 0) return [];
    const listing = lists.get(set.node) ?? tryListVolumeSnapshots(ctx, set);
    lists.set(set.node, listing);
    const found = await listing;
    return [...needed].flatMap(([id = '', parts]): Finding[] => {
      const names = parts.map(({ component }) => component).join(' and ');
      if (typeof found === 'string' || !wasLocationListed(found, id)) {
        const reason =
          typeof found === 'string' ? found : `the config has no volume of ${set.node} in ${id.split('/')[0]}`;
        const text = `cannot check whether ${id}, the volume snapshot with ${names}, still exists: ${reason}`;
        return [{ level: 'unknown', code: 'VOLUME_UNSEEN', about: id, text }];
      }
      const snapshot = found.snapshots.find((each) => each.id === id);
      if (snapshot === undefined) {
        return [createViolation('VOLUME_GONE', id, `the volume snapshot ${id} is gone, and with it ${names}`)];
      }
      if (snapshot.isReady) return [];
      return [
        createViolation('VOLUME_GONE', id, `no volume can be made from the volume snapshot ${id}, which has ${names}`),
      ];
    });
  };
}

/** Lists the volume snapshots of a set's node. Resolves to the reason if they cannot be listed. */
async function tryListVolumeSnapshots(
  ctx: VaultContext,
  { network, node: name }: Manifest,
): Promise<VolumeListing | string> {
  try {
    const config = ctx.findConfig()?.config;
    if (config?.network !== network) return 'there is no config of its network';
    const node = config.nodes.find((each) => each.name === name);
    if (node === undefined || !isSetNode(node)) return `the config has no ${name}`;
    const volumes = await openVolumeJanitor(ctx, config, name);
    return (await volumes?.list(name)) ?? { snapshots: [], places: new Set() };
  } catch (error) {
    if (error instanceof LedgerholdError) return error.message;
    throw error;
  }
}
