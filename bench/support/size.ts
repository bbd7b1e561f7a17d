const IS_TINY = process.argv.includes('--tiny');

/** `full`, or `tiny` with the flag `--tiny`. A tiny run shows that a benchmark works, and its figures mean nothing. */
export const chooseSize = (full: number, tiny: number): number => (IS_TINY ? tiny : full);
