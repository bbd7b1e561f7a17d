import { EXIT_CODES } from '../exit-codes.ts';
import { wrapLines } from '../render/wrap.ts';

/** The end of `ledgerhold --help`. */
export const formatExitCodes = (width: number): string[] =>
  wrapLines(
    ['', 'Exit codes:', ...EXIT_CODES.map(({ code, means }) => `  ${String(code).padEnd(3)}  ${means}`)],
    width,
  );
