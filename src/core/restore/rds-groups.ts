import { defineError } from '../errors.ts';
import type { SourceSettings } from '../snapshots/snapshots.ts';
import { GROUP_KINDS, isDefaultRdsGroup, type RegionNameMap, type UnmappedName } from './other-region.ts';

export type GroupField = keyof typeof GROUP_KINDS;

export interface RestoreNeeds {
  /** The settings of the database that the config names now, if it exists. */
  readonly present: SourceSettings | undefined;
  /** Undefined if AWS does not say. */
  exists(field: GroupField, name: string): Promise<boolean | undefined>;
}

const OPTIONS = {
  subnetGroups: 'subnet-group=NAME',
  securityGroups: 'security-groups=ID,ID',
  parameterGroups: 'parameter-group=NAME',
  optionGroups: 'option-group=NAME',
};

export const GroupsGone = defineError('GroupsGone', 'usage', (gone: readonly UnmappedName[]) => [
  `the restore needs groups that do not exist or lack subnets: ${gone.map(({ name }) => name).join(', ')}`,
  `Deploy the database's stack again, or restore with --use ${[...new Set(gone.map(({ kind }) => OPTIONS[kind]))].join(' ')}.`,
]);

/**
 * Chooses the groups for a restore. Each is the `wanted` one, else the backup's while that
 * exists, else the one that `names` gives, else that of the present database. Rejects with `GroupsGone`.
 */
export async function chooseGroups(
  saved: SourceSettings,
  { present, exists }: RestoreNeeds,
  names: RegionNameMap = {},
  wanted: Partial<Record<GroupField, string | readonly string[] | undefined>> = {},
): Promise<{ readonly settings: SourceSettings; readonly notes: string[] }> {
  let settings = saved;
  const notes: string[] = [];
  const gone: UnmappedName[] = [];
  for (const field of Object.keys(GROUP_KINDS) as GroupField[]) {
    const inUse = [present?.[field] ?? []].flat();
    const choose = async (name: string): Promise<string[]> => {
      if (wanted[field] !== undefined) {
        if ((await exists(field, name)) === false) gone.push({ kind: GROUP_KINDS[field], name });
        notes.push(`it gets the group ${name}`);
        return [name];
      }
      if (inUse.includes(name) || isDefaultRdsGroup(name)) return [name];
      // With the subnets of the present database, an old security group may be in another VPC.
      const hasMoved = field === 'securityGroups' && settings.subnetGroup !== saved.subnetGroup && inUse.length > 0;
      const isThere = !hasMoved && (await exists(field, name));
      if (isThere === undefined) notes.push(`not checked: whether the group ${name} still exists`);
      if (isThere !== false) return [name];
      // The name may be meant for another Region.
      const named = names[GROUP_KINDS[field]]?.[name];
      const others = named !== undefined && (await exists(field, named)) !== false ? [named] : inUse;
      if (others.length === 0) gone.push({ kind: GROUP_KINDS[field], name });
      notes.push(`it gets ${others.join(', ')} in place of the group ${name}`);
      return others;
    };
    const chosen = [...new Set((await Promise.all([wanted[field] ?? saved[field] ?? []].flat().map(choose))).flat())];
    if (chosen.length > 0) settings = { ...settings, [field]: field === 'securityGroups' ? chosen : chosen[0] };
  }
  if (gone.length > 0) throw new GroupsGone(gone);
  return { settings, notes };
}
