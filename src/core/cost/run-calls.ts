import type { AllowedMachine, Processor, State } from '../allowed-asl.ts';

type Rule = Extract<State, { Type: 'Choice' }>['Choices'][number];

/** What a definition leaves open. */
export interface Course {
  /** How many items a Map has. `turn` is the item of the Map around it, from 0. */
  readonly items: (map: string, turn: number) => number;
  /** Whether a choice's rule holds at the `visit`-th time that one turn reaches it, from 1. */
  readonly holds: (rule: Rule, visit: number) => boolean;
}

const MOST_VISITS = 100_000;

/** Each state that a run without failures enters: Step Functions bills every one, and Lambda every task. */
export function* statesEntered(
  { StartAt, States }: Pick<Processor, 'StartAt' | 'States'>,
  course: Course,
  turn = 0,
): Generator<State> {
  const visits = new Map<string, number>();
  for (let name: string | undefined = StartAt; name !== undefined; ) {
    const state: State | undefined = States[name];
    const visit: number = (visits.get(name) ?? 0) + 1;
    if (state === undefined || visit > MOST_VISITS) throw new RangeError(`the run never leaves ${name}`);
    visits.set(name, visit);
    yield state;
    if (state.Type === 'Map') {
      const items = course.items(name, turn);
      for (let item = 0; item < items; item++) yield* statesEntered(state.ItemProcessor, course, item);
    }
    if (state.Type === 'Choice') name = state.Choices.find((rule) => course.holds(rule, visit))?.Next ?? state.Default;
    else name = 'Next' in state ? state.Next : undefined;
  }
}

/** One backup: its components by wave, and how often each capture is polled. */
export interface BackupShape {
  readonly waves: readonly number[];
  readonly polls: number;
}

/** Each state that a backup enters. */
export const statesOfBackup = (definition: AllowedMachine, { waves, polls }: BackupShape): State[] => [
  ...statesEntered(definition, {
    items: (map, turn) => (map === 'Wave after wave' ? waves.length : (waves[turn] ?? 0)),
    holds: ({ Variable }, visit) => Variable !== '$.pollCapture.ended' || visit >= polls,
  }),
];

/** Requests to the vault in one run, the third of a node or any later one. A test counts them in a real run. */
export function vaultRequests({ waves, polls }: BackupShape, edges: number): { reads: number; writes: number } {
  const components = waves.reduce((sum, count) => sum + count, 0);
  const looks = components * polls;
  // PUT and LIST have one price. Renewals of a lease, one in five minutes at most, are left out.
  return { reads: 12 + 6 * components + looks + edges, writes: 13 + 7 * components + looks };
}
