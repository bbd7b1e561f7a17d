import type { ChainRestorePlan, Conflict, Survivor } from '#core/restore/chain-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { FenceEvidence, Statement } from '#core/restore/takeover.ts';
import type { UndoPreview } from '../kinds/dump/load/undo.ts';
import type { NodeImport } from '../kinds/node/running-node.ts';
import type { SnapshotsRestored } from '../kinds/rds/snapshots.ts';
import type {
  CopyPreview,
  DatabasePreview,
  ReplacedInstanceClients,
  RestoredCopy,
  RestoredDatabase,
  UndoneDatabase,
  VolumeDatabase,
} from '../shared/outcomes.ts';
import type { RestoredChain } from './chain.ts';

/** `blocked`: the old node is still active, so the restore would be refused. `uncertain`: the restore could fail. */
export type PreviewStatus = 'previewed' | 'blocked' | 'uncertain';

/** `incomplete`: a person must still add something that the node needs. */
export type RestoreStatus = 'restored' | 'incomplete';

export type ApplyResult =
  | DatabasesPreviewed
  | DatabasesRestored
  | DatabasesUndone
  | RdsPreviewed
  | RdsRestored
  | RdsUndone
  | UndoPreviewed
  | VolumesPreviewed
  | VolumesRestored
  | NodePreviewed
  | NodeRestored
  | ChainPreviewed
  | ChainRestored;

interface Result<Kind, Status, Plan = RestorePlan> {
  readonly kind: Kind;
  readonly status: Status;
  readonly plan: Plan;
}

export interface DatabasesPreviewed extends Result<'databases-previewed', PreviewStatus> {
  readonly databases: readonly DatabasePreview[];
}

export interface RestoredDumps {
  readonly databases: readonly RestoredDatabase[];
  readonly undoCommand: string;
  /** Removes the old databases; undefined if there are none. */
  readonly removeCommand: string | undefined;
}

export interface DatabasesRestored extends Result<'databases-restored', RestoreStatus>, RestoredDumps {}

/** `not-undone`: nothing shows that the plan was ever applied. */
export interface DatabasesUndone extends Result<'databases-undone', 'undone' | 'not-undone'> {
  readonly databases: readonly UndoneDatabase[];
  /** The conflicts with other nodes that the undo has caused, one sentence each. */
  readonly forks: readonly string[];
}

export interface RdsPreviewed extends Result<'rds-previewed', PreviewStatus> {
  readonly copies: readonly CopyPreview[];
  readonly old: readonly ReplacedInstanceClients[];
  readonly databases: readonly DatabasePreview[];
}

/** `unchecked`: the positions of some restored instances could not be read. */
export interface RdsRestored
  extends Result<'rds-restored', RestoreStatus | 'unchecked'>,
    Omit<SnapshotsRestored, 'readings'>,
    RestoredDumps {
  /** Where the changed config must be deployed. `other-region`: the snapshots are copies from another account or Region. */
  readonly deploy: 'none' | 'same-region' | 'other-region';
  /** Whether the vault has recorded the replaced instances, so that backups of them are refused. */
  readonly isRecorded: boolean;
}

export interface RdsUndone extends Result<'rds-undone', 'undone'> {
  readonly copies: readonly Omit<RestoredCopy, 'endpoint'>[];
  readonly databases: readonly UndoneDatabase[];
  readonly isDeployed: boolean;
}

export interface UndoPreviewed extends Result<'undo-previewed', PreviewStatus>, Pick<RdsUndone, 'copies'> {
  readonly databases: readonly UndoPreview[];
}

export interface VolumesPreviewed extends Result<'volumes-previewed', 'previewed'> {
  readonly volumes: readonly VolumeDatabase[];
}

export interface VolumesRestored extends Result<'volumes-restored', 'restored'> {
  readonly databases: readonly Pick<RestoredDatabase, 'component' | 'database' | 'keptAs' | 'compared'>[];
}

export interface NodePreviewed extends Result<'node-previewed', 'previewed' | 'blocked'> {
  readonly fence: FenceEvidence;
  readonly warnings: readonly string[];
}

export interface NodeRestored extends Result<'node-restored', RestoreStatus> {
  readonly components: readonly NodeImport[];
  readonly fence: FenceEvidence;
  readonly statement: Statement | undefined;
  readonly warnings: readonly string[];
}

export interface ChainPreviewed extends Result<'chain-previewed', 'previewed', ChainRestorePlan> {
  readonly datadir: string;
  readonly survivors: readonly Survivor[];
}

export interface ChainRestored extends Result<'chain-restored', 'restored', ChainRestorePlan>, RestoredChain {
  readonly datadir: string;
  readonly survivors: readonly Survivor[];
  /** Conflicts with the restore, such as a surviving node on another branch, that the operator chose to accept. */
  readonly conflicts: readonly Conflict[];
  readonly after: readonly string[];
  readonly start: NonNullable<ChainRestorePlan['start']>;
}
