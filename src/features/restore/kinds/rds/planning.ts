import type { ComponentConfig } from '#config/nodes.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type ComponentNotice, type Loss } from '#core/restore/plan-notices.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Context } from '#features/shared/context.ts';
import type { RdsChoices } from './choices.ts';

/** What the steps that plan one database in RDS work with. */
export interface Planning {
  readonly ctx: Context;
  readonly plan: RestorePlan;
  readonly backup: Manifest;
  readonly target: RdsTarget;
  /** The components that the database holds. */
  readonly components: readonly string[];
  /** The config of the snapshot's component. Empty if the config lacks it. */
  readonly config: Partial<ComponentConfig>;
  /** The name of the database that the node uses now. */
  readonly id: string;
  /** Where the snapshot is, and therefore the restored database. */
  readonly location: RdsLocation;
  readonly use: RdsChoices;
  /** Each step appends its remarks on this database. Their order is part of the plan. */
  readonly notices: ComponentNotice[];
  /** What the plan loses through this database. */
  readonly losses: Loss[];
}
