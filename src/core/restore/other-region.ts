import * as z from 'zod';
import { defineError } from '../errors.ts';
import type { SourceSettings } from '../snapshots/snapshots.ts';

/** The account and Region in which a network's databases are now. */
export interface RdsLocation {
  readonly account: string;
  readonly region: string;
}

/** Whether the ARN of a snapshot or database belongs to this account and Region. */
export function isInAccountAndRegion({ account, region }: RdsLocation, arn: string): boolean {
  const [, , , itsRegion, itsAccount] = arn.split(':');
  return itsRegion === region && itsAccount === account;
}

const Names = z.record(z.string().min(1), z.string().min(1)).optional();

/** Maps names of regional resources in the lost Region to their replacements in the new one. */
export const RegionNameMap = z.strictObject({
  subnetGroups: Names,
  securityGroups: Names,
  parameterGroups: Names,
  optionGroups: Names,
});
export type RegionNameMap = z.infer<typeof RegionNameMap>;
type Kind = keyof RegionNameMap;

/** The subnet group comes first, because it decides the VPC. */
export const GROUP_KINDS = {
  subnetGroup: 'subnetGroups',
  securityGroups: 'securityGroups',
  parameterGroup: 'parameterGroups',
  writerParameterGroup: 'parameterGroups',
  optionGroup: 'optionGroups',
} as const;

/** A resource of the lost Region for which the config names no replacement. */
export interface UnmappedName {
  readonly kind: Kind;
  readonly name: string;
}

/** Whether this is a default group, which RDS has in every Region and uses if none is requested. */
export const isDefaultRdsGroup = (name: string): boolean => /^default[.:]/.test(name);

/** The settings for a restore in another Region, and all names that are missing for it. */
export function mapSettingsToRegion(
  settings: SourceSettings,
  names: RegionNameMap = {},
): { readonly settings: SourceSettings; readonly unnamed: readonly UnmappedName[] } {
  const unnamed: UnmappedName[] = [];
  const mapNameOrRecordMissing = (kind: Kind, name: string | undefined): string[] => {
    if (name === undefined || isDefaultRdsGroup(name)) return [];
    const other = names[kind]?.[name];
    if (other === undefined) unnamed.push({ kind, name });
    return other === undefined ? [] : [other];
  };
  const { subnetGroup, parameterGroup, writerParameterGroup, optionGroup, securityGroups, ...same } = settings;
  const [subnets] = mapNameOrRecordMissing('subnetGroups', subnetGroup);
  const [parameters] = mapNameOrRecordMissing('parameterGroups', parameterGroup);
  const [writerParameters] = mapNameOrRecordMissing('parameterGroups', writerParameterGroup);
  const [options] = mapNameOrRecordMissing('optionGroups', optionGroup);
  return {
    settings: {
      ...same,
      ...(subnets !== undefined && { subnetGroup: subnets }),
      ...(parameters !== undefined && { parameterGroup: parameters }),
      ...(writerParameters !== undefined && { writerParameterGroup: writerParameters }),
      ...(options !== undefined && { optionGroup: options }),
      securityGroups: securityGroups.flatMap((name) => mapNameOrRecordMissing('securityGroups', name)),
    },
    unnamed,
  };
}

/** The config names no replacement for resources that existed only in the lost Region. */
export const NamesMissing = defineError('NamesMissing', 'usage', (region: string, unnamed: readonly UnmappedName[]) => [
  `the databases used resources that exist only in their old Region; the config must name what they use in ${region}`,
  `Create these in ${region}, and write their names into the config: ${formatMissingNamesAsYaml(unnamed)}`,
]);

/** Formats the missing config entries as one line of YAML, ready to paste. */
export function formatMissingNamesAsYaml(unnamed: readonly UnmappedName[]): string {
  const kinds = [...Map.groupBy(unnamed, ({ kind }) => kind)].map(([kind, all]) => {
    const names = [...new Set(all.map(({ name }) => name))].map((name) => `${name}: NAME`);
    return `${kind}: { ${names.join(', ')} }`;
  });
  return `restore: { otherRegion: { ${kinds.join(', ')} } }`;
}
