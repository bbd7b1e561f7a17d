import { describe, expect, test } from '@jest/globals';
import type { UpdatesAround } from '#core/aws/probe.ts';
import { findResumption } from '#protocols/canton/resumption.ts';

const TIME = 1_800_000_000_456_123;
const at = (offset: number, time: number) => ({ offset: String(offset), recordTime: String(time) });

type Synchronizer = UpdatesAround['synchronizers'][number];

/** The application has ingested the update at `last`, and lacks the one at `next`. */
const around = (id: string, last: number, next: number, more: Partial<Synchronizer> = {}): Synchronizer => ({
  id,
  processedUpTo: String(TIME + 500),
  ingestedUpTo: String(TIME),
  last: at(last, TIME),
  firstAtTime: at(last, TIME),
  next: at(next, TIME + 100),
  ...more,
});

function find(synchronizers: Synchronizer[], prunedUpTo = '0') {
  const times = synchronizers.flatMap(({ id, ingestedUpTo }) =>
    ingestedUpTo === undefined ? [] : { synchronizer: id, recordTime: ingestedUpTo },
  );
  return findResumption(times, { prunedUpTo, synchronizers });
}

const exact = (offset: bigint) => ({ kind: 'offset', offset, mayRepeat: false, mayMiss: false, uncovered: [] });

describe('the offset at which an application resumes', () => {
  test('is the highest up to its record times', () => {
    expect(find([around('a', 7, 10)])).toEqual(exact(7n));
    expect(find([around('a', 7, 10), around('b', 9, 11)], '3')).toEqual(exact(9n));
    expect(find([around('a', 7, 10, { next: undefined })])).toEqual(exact(7n));
  });

  test('is not given before the participant has processed that time', () => {
    expect(find([around('a', 7, 10, { processedUpTo: String(TIME - 1) })]).kind).toBe('behind');
    expect(find([around('a', 7, 10, { processedUpTo: String(TIME) })]).kind).toBe('offset');
  });

  test('lies before every update that it may lack, even if that repeats others', () => {
    expect(find([around('a', 7, 10), around('b', 20, 21)])).toEqual({ ...exact(9n), mayRepeat: true });
    expect(find([around('a', 7, 10, { firstAtTime: at(5, TIME) })])).toEqual({ ...exact(4n), mayRepeat: true });
  });

  test('is doubted if the stored time has lost its microseconds', () => {
    const truncated = { ingestedUpTo: String(TIME - 123), last: at(6, TIME - 9000), firstAtTime: undefined };
    expect(find([around('a', 6, 7, { ...truncated, next: at(7, TIME) })])).toEqual({ ...exact(6n), mayRepeat: true });
    expect(find([around('a', 6, 7, { ...truncated, next: at(7, TIME + 1000) })])).toEqual(exact(6n));

    const oneOfTwo = [around('a', 6, 7, { ...truncated, next: at(7, TIME) }), around('b', 5, 8)];
    expect(find(oneOfTwo)).toEqual({ ...exact(6n), mayRepeat: true });
  });

  test('is doubted if the participant has pruned past that time', () => {
    const withoutEarlier = [around('a', 0, 50, { last: undefined, firstAtTime: undefined })];
    expect(find(withoutEarlier, '40')).toEqual({ ...exact(40n), mayMiss: true });
    expect(find([...withoutEarlier, around('b', 45, 60)], '40')).toEqual({ ...exact(45n), mayMiss: true });
    expect(find(withoutEarlier)).toEqual(exact(0n));
  });

  test('names the synchronizers of which the application has no time', () => {
    expect(find([around('a', 7, 10), { id: 'b', processedUpTo: '1' }])).toEqual({ ...exact(7n), uncovered: ['b'] });
  });

  test.each([
    [[], 'has no record time'],
    [[{ recordTime: String(TIME) }], 'has 2 synchronizers'],
    [[{ synchronizer: 'c', recordTime: String(TIME) }], 'does not know the synchronizer c'],
  ])('is not guessed for the times %j', (times, why) => {
    const synchronizers = [around('a', 7, 10), around('b', 9, 11)];
    expect(findResumption(times, { prunedUpTo: '0', synchronizers })).toEqual({
      kind: 'unknown',
      why: expect.stringContaining(why),
    });
  });
});
