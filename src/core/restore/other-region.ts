import * as z from 'zod';
import { defineError } from '../errors.ts';
import type { SourceSettings } from '../snapshots/snapshots.ts';

/** The account and Region in which a network's databases are now. */
export interface RdsPlace {
  readonly account: string;
  readonly region: string;
}

/** Whether the ARN of a snapshot or database belongs to this account and Region. */
export function isIn({ account, region }: RdsPlace, arn: string): boolean {
  const [, , , itsRegion, itsAccount] = arn.split(':');
  return itsRegion === region && itsAccount === account;
}

const Names = z.record(z.string().min(1), z.string().min(1)).optional();

/** Maps names of regional resources in the lost Region to their replacements in the new one. */
export const NamesInstead = z.strictObject({
  subnetGroups: Names,
  securityGroups: Names,
  parameterGroups: Names,
  optionGroups: Names,
});
export type NamesInstead = z.infer<typeof NamesInstead>;
type Kind = keyof NamesInstead;

/** A resource of the lost Region for which the config names no replacement. */
export interface Unnamed {
  readonly kind: Kind;
  readonly name: string;
}

/** Whether this is a default group, which RDS has in every Region and uses if none is requested. */
const isDefault = (name: string): boolean => /^default[.:]/.test(name);

/** The settings for a restore in another Region, and all names that are missing for it. */
export function settingsInstead(
  settings: SourceSettings,
  names: NamesInstead = {},
): { readonly settings: SourceSettings; readonly unnamed: readonly Unnamed[] } {
  const unnamed: Unnamed[] = [];
  const instead = (kind: Kind, name: string | undefined): string[] => {
    if (name === undefined || isDefault(name)) return [];
    const other = names[kind]?.[name];
    if (other === undefined) unnamed.push({ kind, name });
    return other === undefined ? [] : [other];
  };
  const { subnetGroup, parameterGroup, writerParameterGroup, optionGroup, securityGroups, ...same } = settings;
  const [subnets] = instead('subnetGroups', subnetGroup);
  const [parameters] = instead('parameterGroups', parameterGroup);
  const [writerParameters] = instead('parameterGroups', writerParameterGroup);
  const [options] = instead('optionGroups', optionGroup);
  return {
    settings: {
      ...same,
      ...(subnets !== undefined && { subnetGroup: subnets }),
      ...(parameters !== undefined && { parameterGroup: parameters }),
      ...(writerParameters !== undefined && { writerParameterGroup: writerParameters }),
      ...(options !== undefined && { optionGroup: options }),
      securityGroups: securityGroups.flatMap((name) => instead('securityGroups', name)),
    },
    unnamed,
  };
}

/** The config names no replacement for resources that existed only in the lost Region. */
export const NamesMissing = defineError('NamesMissing', 'usage', (region: string, unnamed: readonly Unnamed[]) => [
  `the databases used resources that exist only in their old Region; the config must name what they use in ${region}`,
  `Create these in ${region}, and write their names into the config: ${linesFor(unnamed)}`,
]);

/** Formats the missing config entries as one line of YAML, ready to paste. */
function linesFor(unnamed: readonly Unnamed[]): string {
  const kinds = [...Map.groupBy(unnamed, ({ kind }) => kind)].map(([kind, all]) => {
    const names = [...new Set(all.map(({ name }) => name))].map((name) => `${name}: NAME`);
    return `${kind}: { ${names.join(', ')} }`;
  });
  return `restore: { otherRegion: { ${kinds.join(', ')} } }`;
}
