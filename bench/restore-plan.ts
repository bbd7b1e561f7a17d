import { chooseConsistentRestoreStates } from '#core/restore/choose-states.ts';
import type { Part, State } from '#core/restore/fit.ts';
import type { Counter } from '#core/sets/positions.ts';
import { canton } from '#protocols/canton/canton.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const SETS = chooseSize(500, 10);
const LIMIT_SECONDS = 2;
const BETWEEN_MS = 4 * 3_600_000;

interface PartOptions {
  readonly node: string;
  readonly role: string;
  readonly lost?: boolean;
  /** Milliseconds from the start of a run to this capture. */
  readonly after: number;
  readonly scopes: readonly string[];
}

/** A component with a set every four hours, whose position is the time of its capture. */
function buildPart({ node, role, lost = false, after, scopes }: PartOptions): Part {
  const buildState = (choice: State['choice'], n: number): State => {
    const at = n * BETWEEN_MS + after;
    return {
      choice,
      at,
      reading: { status: 'known', role, identity: null, counters: buildCounters(at, role, scopes) },
    };
  };
  const sets = Array.from({ length: SETS }, (_, n) =>
    buildState({ kind: 'set', set: `${node}/${SETS - n}` }, SETS - n),
  );
  return { id: `${node}/${role}`, node, role, states: lost ? sets : [buildState({ kind: 'stay' }, SETS + 1), ...sets] };
}

function buildCounters(at: number, role: string, scopes: readonly string[]): Counter[] {
  const name = role === 'sequencer' ? 'position' : 'sequenced-ts';
  const offset = role === 'app' ? 'ingested-offset' : 'ledger-end';
  const value = String(at * 1000);
  return [
    { name: offset, value, unit: 'offset', source: 'bench' },
    ...scopes.map((scope): Counter => ({ name, scope, value, unit: 'microseconds', source: 'bench' })),
  ];
}

/** Four participants with their apps, captured at different times. */
const buildBankParts = (scopes: readonly string[]): Part[] =>
  Array.from({ length: 4 }, (_, n) => `bank-${n}`).flatMap((node, n) => [
    buildPart({ node, role: 'participant', after: n * 60_000, scopes, lost: n === 1 }),
    buildPart({ node, role: 'app', after: n * 60_000 - 10, scopes: [], lost: n === 2 }),
  ]);

const one = 'sync-1';
const two = 'sync-2';
const buildSequencerPart = (node: string, after: number): Part =>
  buildPart({ node, role: 'sequencer', after, scopes: [node], lost: true });
const mediator = buildPart({ node: one, role: 'mediator', after: 5, scopes: [one] });

const TOPOLOGIES: readonly (readonly Part[])[] = [
  [buildSequencerPart(one, 10), mediator, ...buildBankParts([one])],
  [buildSequencerPart(one, 10), buildSequencerPart(two, 1_000_000), ...buildBankParts([one, two])],
  // No state is consistent with this sequencer, which forces the search for repairs.
  [buildSequencerPart(one, -SETS * BETWEEN_MS), mediator, ...buildBankParts([one])],
];

/**
 * Times choosing restore states for three networks of ten components, against one pairwise comparison of all states.
 */
export async function run(): Promise<BenchResult> {
  const started = performance.now();
  const fits = TOPOLOGIES.map(
    (parts) => chooseConsistentRestoreStates(parts, canton.laws, Object.keys(canton.restore.repairs ?? {})).fits,
  );
  const ours = (performance.now() - started) / 1000;
  if (fits.join() !== 'true,true,false') throw new Error(`the networks fit: ${fits.join()}`);
  const before = performance.now();
  const compared = TOPOLOGIES.reduce((count, parts) => count + compareAll(parts), 0);
  const peer = (performance.now() - before) / 1000;
  return {
    name: 'restore-plan',
    unit: 's',
    ours,
    peer: { name: `${compared} comparisons`, value: peer },
    ratio: ours / peer,
    limit: { name: `${LIMIT_SECONDS} s for ${SETS} sets of each`, value: LIMIT_SECONDS },
  };
}

function compareAll(parts: readonly Part[]): number {
  const positions = parts.map(({ states }) => states.map(({ at }) => BigInt(at)));
  let compared = 0;
  let ahead = 0;
  for (const [index, mine] of positions.entries()) {
    for (const others of positions.slice(index + 1)) {
      for (const one of mine) for (const other of others) if (one > other) ahead += 1;
      compared += mine.length * others.length;
    }
  }
  if (ahead === 0) throw new Error('nothing was ahead');
  return compared;
}
