import type { Reading } from '#core/sets/positions.ts';

/** A stored file that `read` refuses with `Damaged` gives the status `unknown`, with the error's message. */
export function readUnlessDamaged(Damaged: new (...args: never[]) => Error, read: () => Reading): Reading {
  try {
    return read();
  } catch (error) {
    if (error instanceof Damaged) return { status: 'unknown', reason: error.message };
    throw error;
  }
}
