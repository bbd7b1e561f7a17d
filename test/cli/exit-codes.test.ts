import { describe, expect, test } from '@jest/globals';
import { EXIT_CODES, getExitCode, pickWorstExitCode } from '#cli/exit-codes.ts';
import { type ErrorKind, LedgerholdError } from '#core/errors.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';

class Kinded extends LedgerholdError {
  override readonly name = 'Kinded';
  readonly kind: ErrorKind;
  constructor(kind: ErrorKind) {
    super('it happened', 'Do something.');
    this.kind = kind;
  }
}

describe('exit codes', () => {
  test.each([
    ['violation', 1],
    ['usage', 2],
    ['unknown', 3],
    ['external', 4],
    ['refused', 5],
  ] as const)('an error of kind %s exits with %i', (kind, code) => {
    expect(getExitCode(new Kinded(kind))).toBe(code);
  });

  test.each([new TypeError('x is undefined'), 'a string', undefined])('an unexpected error exits with 70', (error) => {
    expect(getExitCode(error)).toBe(70);
  });

  test('when stopped by a signal, the CLI exits with 128 plus the signal’s number', () => {
    expect(getExitCode(new Interrupted('SIGINT'))).toBe(130);
    expect(getExitCode(new Interrupted('SIGTERM'))).toBe(143);
    expect(getExitCode(new Interrupted('SIGHUP'))).toBe(129);
  });

  test('with several results, the worst exit code wins: 1 (failed), then 3 (unknown), then 4 (unavailable)', () => {
    expect(pickWorstExitCode([0, 4, 3, 1])).toBe(1);
    expect(pickWorstExitCode([0, 4, 3])).toBe(3);
    expect(pickWorstExitCode([0, 4])).toBe(4);
    expect(pickWorstExitCode([])).toBe(0);
  });

  test('every exit code appears once in the table of exit codes', () => {
    const codes = EXIT_CODES.map(({ code }) => code);
    expect(new Set(codes).size).toBe(codes.length);
  });
});
