import { sep } from 'node:path';
import { resolveRealPath } from '../../local/real-path.ts';
import { readMembers } from '../../vault/members/members.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { OpenRegistry } from './members.ts';

/** Rejects with `UsageError` if a member's folder and a vault, or another member's folder, are one inside the other. */
export async function refuseFolder({ vault, loaded }: OpenRegistry, id: string, folder: string): Promise<void> {
  const there = await resolveRealPath(folder);
  const { config, path } = loaded;
  for (const each of [config.vault.folder, config.secondVault?.folder]) {
    if (each === undefined) continue;
    const ofVault = await resolveRealPath(path(each));
    if (isWithin(there, ofVault) || isWithin(ofVault, there)) {
      throw new UsageError(`${folder} and the vault ${ofVault} are one inside the other`, 'Use separate folders.');
    }
  }
  for (const { value } of (await readMembers(vault)).members) {
    const { member, state, destination } = value;
    if (member === id || state === 'left' || destination?.kind !== 'folder') continue;
    const theirs = await resolveRealPath(destination.path);
    if (!isWithin(there, theirs) && !isWithin(theirs, there)) continue;
    const how = theirs === there ? 'is the folder of' : 'is inside the folder of, or contains that of,';
    throw new UsageError(`${folder} ${how} ${member}`, 'Give each member a separate folder.');
  }
}

const isWithin = (inner: string, outer: string): boolean =>
  inner === outer || inner.startsWith(outer.endsWith(sep) ? outer : `${outer}${sep}`);
