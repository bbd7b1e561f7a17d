import { expect } from '@jest/globals';
import type { Round } from './rounds.ts';

/** Prints the round at once, because a series takes many minutes. Then requires a green backup that came back. */
export function expectToComeBack(series: string, round: Round): void {
  process.stderr.write(`${series} ${formatRound(round)}\n`);

  const { failure, warnings, verdict } = round;
  expect({ failure, warnings, verdict }).toEqual({ failure: undefined, warnings: [], verdict: 'proven' });
}

function formatRound({ set, seconds, warnings, notes, recoverySeconds, failure }: Round): string {
  const outcome = failure === undefined ? 'came back' : 'FAILED';
  const summary = [`${set}: backup in ${seconds} s`, ...notes, `${outcome} after ${recoverySeconds} s`].join('; ');
  return [summary, ...warnings, ...(failure === undefined ? [] : [failure])].join('\n  ');
}
