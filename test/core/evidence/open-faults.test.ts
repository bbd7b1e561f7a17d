import { expect, test } from '@jest/globals';
import { type FaultKind, listOpenFaults, type ProofKind } from '#core/evidence/open-faults.ts';

const isEnded = (fault: FaultKind, kind: ProofKind): boolean =>
  listOpenFaults(['a'], fault, { kind, covers: () => true }).length === 0;

test.each<[FaultKind, ProofKind, ProofKind]>([
  ['missing', 'reached', 'listed'],
  ['damaged', 'listed', 'read'],
  ['unloadable', 'read', 'loaded'],
])('what is %s stays so after it was %s, and ends when it is %s', (fault, weaker, own) => {
  expect(isEnded(fault, weaker)).toBe(false);
  expect(isEnded(fault, own)).toBe(true);
});

test('a good result ends no fault of a file that it does not cover', () => {
  expect(listOpenFaults(['a', 'b'], 'missing', { kind: 'written', covers: (file) => file === 'a' })).toEqual(['b']);
});
