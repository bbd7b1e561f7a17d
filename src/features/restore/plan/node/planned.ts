import type { PassedOver } from '#core/restore/objections.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import type { OtherNode } from '../network/vault-nodes.ts';
import type { SetPlan } from '../set-plan.ts';

/** The plan for one node, with what the operator must know to carry it out. */
export interface PlannedNode extends SetPlan {
  /** The moment that the backup holds of the planned components. */
  readonly recoveryPoint: string;
  /** Conflicts with other nodes of the config, if those stay as they are. */
  readonly conflicts: readonly string[];
  /** The nodes that are only in the vault. */
  readonly otherNodes: readonly OtherNode[];
  readonly passedOver: readonly PassedOver[];
  /** The node's newest passed drill, which shows how long a restore takes. */
  readonly drill: DrillRecord | undefined;
  /** True if every byte of the set was verified. */
  readonly full: boolean;
  readonly now: Date;
}
