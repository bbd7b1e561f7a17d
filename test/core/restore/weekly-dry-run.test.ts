import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { chooseDryRunResult, type DryRunResult, isDryRunDue } from '#core/restore/weekly-dry-run.ts';

const onDay = (day: number) => new Date(Date.UTC(2027, 0, 1 + day));
const passed = (day: number): DryRunResult => ({ at: toInstant(onDay(day)), unchecked: [] });
const without = (day: number, check: string, isLasting = false): DryRunResult => ({
  ...passed(day),
  unchecked: [{ check, text: '', isLasting }],
});
const NO_ANSWERS = ['verify', 'room'].flatMap((check) => without(1, check).unchecked);
const FAILED = { ...passed(0), failure: { check: 'room', name: 'NoRoomToRestore', message: '', remedy: '' } };

test.each([
  ['no result', 7, undefined],
  ['a pass', 7, without(0, 'verify')],
  ['a failure', 1, FAILED],
  ['an attempt without a plan', 1, without(0, 'plan')],
])('after %s, the next dry run is due in %i days', (_, days, last) => {
  expect([days - 1, days].map((day) => isDryRunDue(FAILED.at, last, onDay(day)))).toEqual([false, true]);
});

test.each([
  ['stays if its check gets no answer', without(1, 'room'), true],
  ['stays if no plan can be made', without(1, 'plan'), true],
  ['stays if several checks get no answer', { ...passed(1), unchecked: NO_ANSWERS }, true],
  ['ends if only another check gets no answer', without(1, 'verify'), false],
  ['ends if its check comes as far as a missing key', without(1, 'room', true), false],
  ['ends after a week without an answer', without(7, 'room'), false],
])('a failure %s', (_, next, stays) => {
  expect(chooseDryRunResult(FAILED, next)).toBe(stays ? FAILED : next);
});
