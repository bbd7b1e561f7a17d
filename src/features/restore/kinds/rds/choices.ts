import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { isAuroraClusterTarget, listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import { applyGroups, GROUP_FIELDS, GROUP_OPTIONS, type GroupField, type Groups } from '#core/restore/rds-groups.ts';
import { listSnapshotSources } from '#features/backup/snapshot-sources.ts';
import { UsageError } from '#features/shared/usage-error.ts';

export interface RdsOptions {
  /** What restored databases get, each as `NEED=VALUE`, `COMPONENT:NEED=VALUE` or `NODE/COMPONENT:NEED=VALUE`. */
  readonly use?: readonly string[];
  /** The point in time to restore to, or `latest`. */
  readonly at?: string;
  /** With a stack: leave the restored databases under their new names. */
  readonly newNames?: boolean;
  /** For a run that plans again: the parts, as `NODE/COMPONENT`, for which nobody has confirmed a swap of names. */
  readonly keepsNewNames?: readonly string[];
}

const NEEDS = [...Object.values(GROUP_OPTIONS), 'instance-class', 'key', 'secret', 'name'] as const;
export type RdsChoices = Partial<Record<(typeof NEEDS)[number], string>>;

export const listRdsComponents = (config: Config | undefined) =>
  (config?.nodes ?? [])
    .filter(isSetNode)
    .flatMap((node) => listSnapshotSources(node).map((source) => ({ ...source, node: node.name })));

export const findRdsComponent = (config: Config, node: string, component: string) =>
  listRdsComponents(config).find((each) => each.node === node && each.component === component);

/** The names by which `--use` can mean the database that has these components. */
export const listChoiceNames = (node: string, components: readonly string[]): string[] =>
  components.flatMap((each) => [each, `${node}/${each}`]);

/** The choices for a database that has these `names`. The most specific one wins. Throws `UsageError`. */
export function parseRdsChoices(
  { use = [], newNames }: RdsOptions,
  config: Config | undefined,
  names: readonly string[] = [],
): RdsChoices {
  const known = listRdsComponents(config).flatMap(({ node, component }) => ['', component, `${node}/${component}`]);
  const parsed = use.map((text) => {
    const [, part = '', need = '', value] = /^(?:([^:=]+):)?([^:=]+)=([^\s,]+(?:,[^\s,]+)*)$/.exec(text) ?? [];
    if (!NEEDS.some((each) => each === need))
      throw new UsageError(
        `--use ${text} is no choice`,
        `Write [COMPONENT:]NEED=VALUE, with one of ${NEEDS.join(', ')}.`,
      );
    if (!known.includes(part))
      throw new UsageError(`--use ${text} is for no database in RDS`, 'Correct its component, or leave it out.');
    if (need === 'name' && (value !== 'old' || newNames === true))
      throw new UsageError(`--use ${text} is no choice`, 'Give either --use name=old or --new-names.');
    if (need === 'instance-class' && !/^db\.[\w.-]+$/.test(value ?? ''))
      throw new UsageError(`${value} is not an instance class`, 'Write it as RDS does, such as db.m7g.large.');
    return { part, need, value };
  });
  const own = parsed.filter(({ part }) => part === '' || names.includes(part));
  return Object.fromEntries(
    own.toSorted((a, b) => a.part.length - b.part.length).map(({ need, value }) => [need, value]),
  );
}

/** The choices for one of a plan's databases. Throws `UsageError`. */
export function parseTargetChoices(
  plan: RestorePlan,
  { beside }: RdsTarget,
  config: Config,
  use: readonly string[],
): RdsChoices {
  const components = listRdsTargets(plan).flatMap(([name, each]) => (each.beside === beside ? [name] : []));
  return parseRdsChoices({ use }, config, listChoiceNames(plan.node, components));
}

/** The chosen groups that this kind of database has. */
export function selectGroups(target: RdsTarget, choices: RdsChoices): Groups {
  const hasField = (field: GroupField): boolean => {
    if (field === 'optionGroup') return target.snapshot.kind === 'instance';
    return field !== 'writerParameterGroup' || isAuroraClusterTarget(target);
  };

  const entries = GROUP_FIELDS.filter(hasField).flatMap((field) => {
    const value = choices[GROUP_OPTIONS[field]];
    if (value === undefined) return [];
    return [[field, field === 'securityGroups' ? [...new Set(value.split(','))] : value]];
  });
  return Object.fromEntries(entries);
}

/** The target with the groups, the class and the key that were chosen after its plan was made. */
export function correctTarget(target: RdsTarget, choices: RdsChoices): RdsTarget {
  const { snapshot, replaces, log } = target;
  const { 'instance-class': instanceClass, key = target.key } = choices;
  const withClass = <T>(instance: T): T => (instanceClass === undefined ? instance : { ...instance, instanceClass });

  // RDS cannot change an instance's key in a restore from its log.
  const keepsKey = log === undefined ? key === snapshot.kmsKey : snapshot.kind === 'instance';
  return {
    ...target,
    snapshot: { ...snapshot, settings: withClass(applyGroups(snapshot.settings, selectGroups(target, choices))) },
    replaces: replaces && { ...replaces, members: replaces.members.map(withClass) },
    key: keepsKey ? undefined : key,
  };
}
