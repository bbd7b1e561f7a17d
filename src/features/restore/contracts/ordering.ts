import type { LedgerholdError } from '#core/errors.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import type { DatabaseLogin } from '#io/postgres/servers/isolated.ts';
import type { RecoveredNode } from '../deployment/node.ts';
import type { OrdererProblem } from '../shared/orderer-problems.ts';
import type { RestorableSet } from '../shared/planned-set.ts';
import type { StartingDatabase } from '../survey/starting-databases.ts';
import type { RunCondition, RunState } from './recovery.ts';

/** Judges whether restored nodes order transactions again. Neither their health nor their positions show that. */
export interface OrderingRules {
  /** `isRunning`: the nodes are expected to run, so a state that only keeps them from starting again is left out. */
  findProblems(databases: readonly StartingDatabase[], options: { isRunning?: boolean }): Promise<OrdererProblem[]>;
  /** Adds the surviving databases whose positions show whether the restored ones work. */
  addWitnesses(node: RecoveredNode): RecoveredNode;
  /** Called while the nodes are down. Resolves to the failures of the nodes that could not be read. */
  noteRestored(run: RunState, nodes: readonly RecoveredNode[]): Promise<LedgerholdError[]>;
  /** What must hold before the node starts, and while the run waits for it. */
  listConditions(node: RecoveredNode): RunCondition[];
  /** Done when the started node has ordered something new. */
  check(run: RunState, node: RecoveredNode): Promise<StepCheck>;
  /** For a restore test, before it starts the node on the databases of `logins`. */
  watchTest(
    set: RestorableSet,
    logins: ReadonlyMap<string, DatabaseLogin>,
    machine: TestMachine,
  ): Promise<OrderingWatch | undefined>;
}

export interface TestMachine {
  readonly environment: NodeJS.ProcessEnv;
  /** In milliseconds. */
  readonly elapsed: () => number;
}

/** The watch over a tested node that must order. */
export interface OrderingWatch {
  /** Called again and again until the node is healthy. Rejects once it is certain that the node hangs. */
  assertNoHang(hasEnded: boolean): Promise<void>;
  /** Resolves to what was seen. `pause` waits a moment, and resolves to an error if the node has ended. */
  waitForOrdering(pause: () => Promise<Error | undefined>): Promise<string>;
}
