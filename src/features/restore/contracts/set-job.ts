import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { Statement } from '../../../core/restore/takeover.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { ApplyOptions } from '../kinds/dump/load/restore.ts';
import type { GuardContext } from '../records/entries.ts';
import type { ApplyRequest } from './target.ts';

/** What every target needs to restore a set. */
export interface SetJob {
  readonly ctx: Context;
  readonly plan: RestorePlan;
  readonly request: ApplyRequest;
  readonly prepared: PreparedNode;
  readonly options: ApplyOptions;
  /** For the records that block backups during and after a restore. */
  readonly guard: GuardContext;
  /** Undefined if nobody has confirmed that the old node is stopped. */
  readonly statement: Statement | undefined;
}
