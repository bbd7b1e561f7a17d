import * as z from 'zod';
import { defineError } from '../errors.ts';
import type { SourceSettings } from '../snapshots/snapshots.ts';

/** The account and Region in which a network's databases are now. */
export interface RdsPlace {
  readonly account: string;
  readonly region: string;
}

/** Whether a snapshot or a database can be used there, by its ARN. */
export function isIn({ account, region }: RdsPlace, arn: string): boolean {
  const [, , , itsRegion, itsAccount] = arn.split(':');
  return itsRegion === region && itsAccount === account;
}

const Names = z.record(z.string().min(1), z.string().min(1)).optional();

/** What each Region has under names of its own: for each name in the lost Region, the one to use instead. */
export const NamesInstead = z.strictObject({
  subnetGroups: Names,
  securityGroups: Names,
  parameterGroups: Names,
  optionGroups: Names,
});
export type NamesInstead = z.infer<typeof NamesInstead>;
type Kind = keyof NamesInstead;

/** A name in the lost Region for which the config has no other. */
export interface Unnamed {
  readonly kind: Kind;
  readonly name: string;
}

/** RDS has these in each Region, and uses them if nothing is asked for. */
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

/** The config does not say what to use in this Region in place of what only the lost one had. */
export const NamesMissing = defineError('NamesMissing', 'usage', (region: string, unnamed: readonly Unnamed[]) => [
  `the databases used what only their old Region has; the config must name what they use in ${region}`,
  `Create these in ${region}, and write their names into the config: ${linesFor(unnamed)}`,
]);

/** As YAML in one line, to copy. */
function linesFor(unnamed: readonly Unnamed[]): string {
  const kinds = [...Map.groupBy(unnamed, ({ kind }) => kind)].map(([kind, all]) => {
    const names = [...new Set(all.map(({ name }) => name))].map((name) => `${name}: NAME`);
    return `${kind}: { ${names.join(', ')} }`;
  });
  return `restore: { otherRegion: { ${kinds.join(', ')} } }`;
}
