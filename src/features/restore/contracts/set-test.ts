import type { Config } from '#config/schema.ts';
import type { DrillNetwork } from '#core/drills/copies.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { LoadProgress } from '#core/restore/progress.ts';
import type { RowCounts } from '#core/sets/comparison.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import type { DatabaseLogin, IsolatedServer } from '#io/postgres/servers/isolated.ts';
import type { VerifySetOptions } from '#vault/verify/verified-set.ts';
import type { BaseContext } from '../../shared/context.ts';
import type { StartOptions } from '../drill/start-node.ts';
import type { TestOptions } from '../loop/run-list.ts';
import type { RunStep } from '../shared/drill-steps.ts';
import type { RestorableSet } from '../shared/planned-set.ts';
import type { RunCondition, TestCopy } from './recovery.ts';

export interface DrillOptions extends TestOptions, Pick<VerifySetOptions, 'lookupProtocol'> {
  readonly startServer: (spec: ServerSpec) => Promise<IsolatedServer>;
  readonly secondAccount?: SecondAccount | undefined;
  /** Starts the node's software on the restored databases at the end. */
  readonly start?: StartOptions;
  /** How many statements run at once. Default: by the number of cores. */
  readonly jobs?: number | undefined;
  readonly warn?: (message: string) => void;
  /** Called while a dump of `of` bytes is restored. */
  readonly onProgress?: (component: string, progress: LoadProgress, of: number) => void;
}

/** Where a test restores the copies that AWS keeps. */
export interface SecondAccount extends Pick<BaseContext, 'report'> {
  readonly place: RdsLocation;
  /** What a recovery there would be planned with. */
  readonly config: Config | undefined;
  /** A scheduled test has a network of its own. Others restore into the groups of the plan. */
  readonly drillNetwork: DrillNetwork | undefined;
}

/** The server that a dump needs. */
export interface ServerSpec {
  /** The first component that needs it. Dumps of the same kind and version share a server. */
  readonly component: string;
  /** `Artifact.content` of the dump. */
  readonly content: string;
  /** Major version of the original server; undefined if the receipt does not have it. */
  readonly major: number | undefined;
}

/** What the kinds get of one restore test. */
export interface SetTest {
  readonly set: RestorableSet;
  readonly parts: readonly TestPart[];
  /** Its databases have no server yet. */
  readonly plan: RestorePlan;
  readonly options: DrillOptions;
  readonly runStep: RunStep;
  /** A kind adds the login of each restored database, for the node that is started on them. */
  readonly logins: Map<string, DatabaseLogin>;
  /** A kind adds, by component, the rows that it has counted. */
  readonly rowCounts: Map<string, RowCounts>;
  /** A kind adds what the steps that it leaves out would need. They are read at the end. */
  readonly conditions: RunCondition[];
  /** When it is opened, a kind adds where the list is to restore whole servers. */
  readonly copies: Map<string, TestCopy>;
  /** A kind adds the servers that it starts. The test stops them. */
  readonly started: Pick<IsolatedServer, 'stop'>[];
}

export interface TestPart {
  readonly component: string;
  readonly role: string;
  readonly artifact: Artifact;
  /** As in `ServerSpec`. */
  readonly major: number | undefined;
}

/** One kind's share of a test. All parts are prepared before the first is restored. */
export interface KindTest {
  readonly prepare?: (part: TestPart) => Promise<void>;
  /** Resolves to the restored positions. Undefined if it has none, or a step has failed. */
  readonly restore: (part: TestPart) => Promise<Reading | undefined>;
}
