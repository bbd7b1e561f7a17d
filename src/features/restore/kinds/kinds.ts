import type { SetNode } from '#config/nodes.ts';
import type { BackupKind } from '#core/kinds/kind.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { PlanChoices, RestoreKind } from '../contracts/kind.ts';
import type { LogSource } from '../contracts/logs.ts';
import { dumpKind } from './dump/kind.ts';
import { fileKind } from './file/kind.ts';
import { nodeKind } from './node/kind.ts';
import { pgBackRestKind } from './pgbackrest/kind.ts';
import { rdsKind } from './rds/kind.ts';
import { volumeKind } from './volume/kind.ts';

/** The first kind that has a target for a component restores it. The `data` of a kind also restores a plan's dumps. */
export const RESTORE_KINDS: readonly RestoreKind[] = [
  nodeKind,
  volumeKind,
  pgBackRestKind,
  rdsKind,
  dumpKind,
  fileKind,
];

// What only one kind does needs no place in `RestoreKind`. Each of these finds nothing in the plans of other kinds.
export { assertNoForeignDatabases } from './dump/load/other-node.ts';
export { findUnfinishedPlan, queryCurrentNames } from './dump/plan.ts';
export { listWrongStops } from './pgbackrest/check-restored.ts';
export { parseRdsChoices as assertOptions } from './rds/choices.ts';
export { listCopiedComponents, NEW_NAMES } from './rds/kind.ts';
export { assertRdsCorrections as assertCorrections } from './rds/settings.ts';
export { replaceClaims, waitForVolumeDatabases } from './volume/replace-claims.ts';

export const getRestoreKind = (backup: BackupKind): RestoreKind =>
  RESTORE_KINDS.find(({ test }) => test?.of === backup) ?? fileKind;

export const listKindsOfPlan = ({ components }: RestorePlan): RestoreKind[] =>
  RESTORE_KINDS.filter((kind) => components.some(({ target }) => target.kind === kind.target));

export async function addNeeds(decided: RestorePlan, choices: PlanChoices): Promise<RestorePlan> {
  let plan = decided;
  for (const kind of RESTORE_KINDS) plan = (await kind.plan.addNeeds?.(plan, choices)) ?? plan;
  return plan;
}

export const findLog = ({ config, component }: { config: SetNode; component: string }): LogSource | undefined =>
  RESTORE_KINDS.flatMap((kind) => kind.findLog?.(config, component) ?? [])[0];
