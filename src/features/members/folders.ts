import { sep } from 'node:path';
import { resolveRealPath } from '#local/disk/real-path.ts';
import { readMembers } from '#vault/members/members.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { OpenRegistry } from './registry.ts';

/** Rejects with `UsageError` if a member's folder contains, or is inside, a vault or another member's folder. */
export async function assertSeparateFolder(
  { vault, ctx }: OpenRegistry,
  memberId: string,
  folder: string,
): Promise<void> {
  const realFolder = await resolveRealPath(folder);
  const { config, path } = ctx;
  for (const each of [config.vault.folder, config.secondVault?.folder]) {
    if (each === undefined) continue;
    const vaultFolder = await resolveRealPath(path(each));
    if (isSameOrSubpath(realFolder, vaultFolder) || isSameOrSubpath(vaultFolder, realFolder)) {
      throw new UsageError(`${folder} and the vault ${vaultFolder} overlap`, 'Use separate folders.');
    }
  }
  for (const { value } of (await readMembers(vault)).members) {
    const { member, state, destination } = value;
    if (member === memberId || state === 'left' || destination?.kind !== 'folder') continue;
    const otherFolder = await resolveRealPath(destination.path);
    if (!isSameOrSubpath(realFolder, otherFolder) && !isSameOrSubpath(otherFolder, realFolder)) continue;
    const relation = otherFolder === realFolder ? 'is the folder of' : 'overlaps with the folder of';
    throw new UsageError(`${folder} ${relation} ${member}`, 'Give each member a separate folder.');
  }
}

const isSameOrSubpath = (inner: string, outer: string): boolean =>
  inner === outer || inner.startsWith(outer.endsWith(sep) ? outer : `${outer}${sep}`);
