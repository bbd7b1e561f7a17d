import { expect, test } from '@jest/globals';
import { chooseConsistentRestoreStates } from '#core/restore/choose-states.ts';
import type { Part } from '#core/restore/fit.ts';
import { canton } from '#protocols/canton/canton.ts';
import { generateLostNetwork, type LostNetwork } from '../../support/restore/lost-networks.ts';
import { listSeeds } from '../../support/seeds.ts';

/** A rare network: only a rollback of the surviving participant would make its app's backup fit. */
const SEQUENCER_WITHOUT_BACKUP = 768_688_771;

test('in 20,000 simulated disasters, a restore plan is found if one exists, and never forks the ledger', () => {
  const seen = { fits: 0, repair: 0, setBack: 0, undone: 0 };
  for (const seed of [...listSeeds(4000), SEQUENCER_WITHOUT_BACKUP]) {
    const network = generateLostNetwork(seed);
    const { fits, decisions } = chooseConsistentRestoreStates(network.parts, canton.laws, ['app']);
    const chosen = decisions.map(({ part, choice }) => part.states.findIndex((state) => state.choice === choice));
    const whole = new Set([...network.parts.keys()].filter((index) => chosen[index] !== -1));
    // A part that gets a repair has no state to compare.
    if (!agrees(network, chosen, whole)) throw new Error(`seed ${seed}: the plan forks the network`);
    if (fits !== exists(network, new Set(network.parts.keys()))) throw new Error(`seed ${seed}: fits is ${fits}`);
    for (const index of network.parts.keys()) {
      if (!whole.has(index) && exists(network, new Set([...whole, index]))) {
        throw new Error(`seed ${seed}: ${network.parts[index]?.id} needs no repair`);
      }
    }
    seen[fits ? 'fits' : 'repair'] += 1;
    const reasons = decisions.flatMap(({ rejected }) => rejected.map(({ why }) => why));
    if (decisions.some(({ choice, rejected }) => choice.kind === 'set' && rejected[0]?.choice.kind === 'stay'))
      seen.setBack += 1;
    if (reasons.some((why) => why.includes('undone'))) seen.undone += 1;
  }
  // The networks are of all kinds.
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(0);
});

const agrees = ({ agree }: LostNetwork, chosen: readonly number[], among: ReadonlySet<number>): boolean =>
  [...among].every((one) =>
    [...among].every((other) => one >= other || agree([one, chosen[one] ?? -1], [other, chosen[other] ?? -1])),
  );

/** Tries every choice. */
function exists(network: LostNetwork, among: ReadonlySet<number>): boolean {
  const states = network.parts.map((part, index) => (among.has(index) ? allowed(network.parts, part) : []));
  const from = (index: number, chosen: readonly number[]): boolean => {
    if (index === network.parts.length) return true;
    if (!among.has(index)) return from(index + 1, [...chosen, -1]);
    return (states[index] ?? []).some((state) => {
      const fits = chosen.every((other, at) => !among.has(at) || network.agree([at, other], [index, state]));
      return fits && from(index + 1, [...chosen, state]);
    });
  };
  return from(0, []);
}

/** A part that survives is set back only if something is lost that it reads from. */
function allowed(parts: readonly Part[], part: Part): number[] {
  const usable = [...part.states.keys()].filter((at) => part.states[at]?.against === undefined);
  return survives(part) && !sourcesOf(parts, part).some((source) => !survives(source)) ? [0] : usable;
}

const survives = ({ states }: Part): boolean => states[0]?.choice.kind === 'stay';

const scopesOf = ({ states }: Part) =>
  states.flatMap(({ reading }) => (reading?.status === 'known' ? reading.counters.map(({ scope }) => scope) : []));

function sourcesOf(parts: readonly Part[], part: Part): Part[] {
  const direct = parts.filter((each) => {
    if (part.role === 'app') return each.role === 'participant' && each.node === part.node;
    // A lost sequencer without a backup is not restored, and nothing shows who has read from it.
    const isKnownSequencer = each.role === 'sequencer' && each.states.length > 0;
    return part.role === 'participant' && isKnownSequencer && scopesOf(part).includes(each.node);
  });
  return direct.flatMap((each) => [each, ...sourcesOf(parts, each)]);
}
