/**
 * - `missing`: a file is absent, or has the wrong size.
 * - `damaged`: a file does not have its digest.
 * - `unloadable`: a backup has failed its restore test.
 */
export type FaultKind = 'missing' | 'damaged' | 'unloadable';

/**
 * - `reached`: the store has answered, but no file was looked at.
 * - `listed`: the file was seen, with its name and size.
 * - `written`: the file was stored again from an intact copy.
 * - `read`: every byte came back with its digest.
 * - `loaded`: the backup has passed a restore test.
 * - `removed`: the file was deleted on purpose, so nobody expects it.
 */
export type ProofKind = 'reached' | 'listed' | 'written' | 'read' | 'loaded' | 'removed';

export interface Proof<Fault> {
  readonly kind: ProofKind;
  /** Whether the good result is about the subject of this fault. What was not looked at is not covered. */
  readonly covers: (fault: Fault) => boolean;
}

const ENDED_BY: Readonly<Record<FaultKind, readonly ProofKind[]>> = {
  missing: ['listed', 'written', 'read', 'removed'],
  damaged: ['written', 'read', 'removed'],
  unloadable: ['loaded'],
};

/** The faults that remain after a good result. A fault ends only by evidence of its own kind, about its own subject. */
export function listOpenFaults<Fault>(faults: readonly Fault[], kind: FaultKind, proof: Proof<Fault>): Fault[] {
  const canEnd = ENDED_BY[kind].includes(proof.kind);
  return faults.filter((fault) => !canEnd || !proof.covers(fault));
}
