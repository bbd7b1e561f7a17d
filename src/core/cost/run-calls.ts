import type { AllowedMachine, AslState, Processor } from '../aws/allowed-asl.ts';

type Rule = Extract<AslState, { Type: 'Choice' }>['Choices'][number];

/** The run-time decisions needed to simulate a workflow definition. */
export interface RunScenario {
  /** How many items a Map has. `outerItemIndex` is the current item of the enclosing Map, from 0. */
  readonly countItems: (map: string, outerItemIndex: number) => number;
  /** Whether a Choice rule matches on the `visit`-th pass through its state, counted from 1 for each Map item. */
  readonly matchesRule: (rule: Rule, visit: number) => boolean;
}

const MAX_VISITS = 100_000;

/** Yields each state that a successful run enters. Step Functions bills every state, and Lambda every task. */
export function* simulateEnteredStates(
  { StartAt, States }: Pick<Processor, 'StartAt' | 'States'>,
  scenario: RunScenario,
  outerItemIndex = 0,
): Generator<AslState> {
  const visits = new Map<string, number>();
  for (let name: string | undefined = StartAt; name !== undefined;) {
    const state: AslState | undefined = States[name];
    const visit: number = (visits.get(name) ?? 0) + 1;
    if (state === undefined || visit > MAX_VISITS) throw new RangeError(`the run never leaves ${name}`);
    visits.set(name, visit);
    yield state;
    if (state.Type === 'Map') {
      const items = scenario.countItems(name, outerItemIndex);
      for (let item = 0; item < items; item++) yield* simulateEnteredStates(state.ItemProcessor, scenario, item);
    }
    if (state.Type === 'Choice')
      name = state.Choices.find((rule) => scenario.matchesRule(rule, visit))?.Next ?? state.Default;
    else name = 'Next' in state ? state.Next : undefined;
  }
}

/** One backup: its components by wave, and how often each capture is polled. */
export interface BackupShape {
  readonly waves: readonly number[];
  readonly polls: number;
}

/** Each state that a backup enters. */
export const listStatesEnteredByBackup = (definition: AllowedMachine, { waves, polls }: BackupShape): AslState[] => [
  ...simulateEnteredStates(definition, {
    countItems: (map, outerItemIndex) => (map === 'ForEachStage' ? waves.length : (waves[outerItemIndex] ?? 0)),
    matchesRule: ({ Variable }, visit) => {
      // No capture waits for its server.
      if (Variable === '$.startCapture.handle') return false;
      return Variable !== '$.pollCapture.ended' || visit >= polls;
    },
  }),
];

/** Counts the vault requests of one run, from a node's third run on. A test compares this with a real run. */
export function countVaultRequests(
  { waves, polls }: BackupShape,
  captureDependencyCount: number,
): { reads: number; writes: number } {
  const components = waves.reduce((sum, count) => sum + count, 0);
  const totalPolls = components * polls;
  // PUT and LIST have one price. Renewals of a lease, one in five minutes at most, are left out.
  return { reads: 17 + 8 * components + totalPolls + captureDependencyCount, writes: 13 + 7 * components + totalPolls };
}
