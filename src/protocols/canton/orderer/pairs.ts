import type { Reader } from '#core/sets/positions.ts';

export const SEQUENCER = 'sequencer';
export const ORDERER = 'cantonbft';

/** A sequencer, and its orderer's component if that has a database of its own. */
export interface OrdererPair<Part> {
  readonly sequencer: Part;
  readonly orderer: Part | undefined;
}

/** Pairs the components of one node. An orderer without `reads` belongs to the node's only sequencer. */
export function listOrdererPairs<Part extends Reader>(components: readonly Part[]): OrdererPair<Part>[] {
  const sequencers = components.filter(({ role }) => role === SEQUENCER);
  const onlySequencer = sequencers.length === 1 ? sequencers[0]?.component : undefined;

  return sequencers.map((sequencer) => ({
    sequencer,
    orderer: components.find(({ role, reads = onlySequencer }) => role === ORDERER && reads === sequencer.component),
  }));
}

/** The pairs whose orderer has a database of its own. */
export const listSplitPairs = <Part extends Reader>(components: readonly Part[]) =>
  listOrdererPairs(components).flatMap(({ sequencer, orderer }) => (orderer ? [{ sequencer, orderer }] : []));

/** The orderers of one node that `listOrdererPairs` gives to no sequencer. */
export function listUnpairedOrderers<Part extends Reader>(components: readonly Part[]): Part[] {
  const paired = listSplitPairs(components).map(({ orderer }) => orderer);
  return components.filter((part) => part.role === ORDERER && !paired.includes(part));
}
