/** A line of the answer of Canton's `/health`, for a part that does not work. `Degraded` still works. */
const BROKEN_PART = /^\S+ : (?:Not Initialized|Failed|Fatal)\b/;

/** A node may have more connections to sequencers than it needs. Their pools say whether enough of them work. */
const SINGLE_CONNECTION = /^(?:internal|subscription)-sequencer-connection-/;

/**
 * Returns the first part that does not work, or undefined. Canton answers with 200 as soon as a node has its database,
 * also if it never finishes its start or has lost its synchronizer.
 */
export const findHealthProblem = (body: string): string | undefined =>
  body
    .split('\n')
    .map((line) => line.trim())
    .find((line) => BROKEN_PART.test(line) && !SINGLE_CONNECTION.test(line));
