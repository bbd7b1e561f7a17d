import type { DatabaseReader } from '../../../core/probe.ts';
import { readCommitmentsNote } from '../../../vault/sets/commitments.ts';
import type { LocalCapture } from './captures.ts';
import type { CapturePorts } from './database-capture.ts';

/** Reads the commitments after the capture, when a node that was stopped for it runs again. */
export const withCommitmentsNote = (
  capture: LocalCapture,
  { readCommitments }: DatabaseReader,
  { vault, clock }: CapturePorts,
): LocalCapture => ({
  ...capture,
  take: async (order, control) => {
    const captured = await capture.take(order, control);
    const note = await readCommitmentsNote(order, readCommitments, vault, clock.now());
    return { ...captured, notes: { ...captured.notes, ...note } };
  },
});
