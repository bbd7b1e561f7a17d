import { describe, expect, jest, test } from '@jest/globals';
import { formatFailure, toFailureJson } from '#cli/render/failure.ts';
import { computeRate, createLineBasedProgressView, formatProgress } from '#cli/render/progress.ts';
import { renderLeftoverRows } from '#cli/render/restore/leftover-databases.ts';
import { createCaptureProgress } from '#cli/render/sets/capture-progress.ts';
import { formatTakeOver } from '#cli/render/setup.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';
import { formatSeconds, formatTable, formatTimeAgo } from '#features/shared/format.ts';

test('each database left behind by a restore gets one line, with the command that removes it', () => {
  const left = {
    kind: 'before',
    set: 'a/7',
    plan: 'p',
    at: null,
    server: 'db:5432',
    bytes: 2000,
    remove: 'rm-it',
  } as const;
  expect(
    renderLeftoverRows([
      { ...left, database: 'twin', removable: true, when: 'at any time' },
      { ...left, database: 'one', removable: true, when: 'at any time' },
      { ...left, database: 'two', removable: false, when: 'later', bytes: null },
    ]),
  ).toEqual([
    ['old database', 'twin, 2.0 kB, can be removed at any time'],
    ['old database', 'one, 2.0 kB, can be removed at any time: rm-it'],
    ['old database', 'two, can be removed later'],
  ]);
});

test('a take-over also prints `adoptedVault` with the names and literals of Python', () => {
  const adoptedVault = {
    bucket: 'Second',
    key: 'arn',
    accessLogs: undefined,
    earlierKeys: ['aB'],
    regionInNames: true,
  };
  expect(formatTakeOver({ deletedStack: null, isAdopted: true, paused: [], adoptedVault })).toContain(
    'adopted_vault={"bucket": "Second", "key": "arn", "earlier_keys": ["aB"], "region_in_names": True},',
  );
});

describe('formatting sizes, durations and tables', () => {
  test.each([
    [0, '0 B'],
    [999, '999 B'],
    [1000, '1.0 kB'],
    [99_949, '99.9 kB'],
    [123_456, '123 kB'],
    [999_600, '1.0 MB'],
    [3.5e9, '3.5 GB'],
    [2e15, '2000 TB'],
  ])('%i bytes are printed as %s', (bytes, text) => expect(formatBytes(bytes)).toBe(text));

  test.each([
    [0, '0 s'],
    [0.0301, '30 ms'],
    [0.63, '630 ms'],
    [1, '1 s'],
    [59.6, '1 min'],
    [200, '3 min 20 s'],
    [3600, '1 h'],
    [18_720, '5 h 12 min'],
    [90_000, '1 day 1 h'],
  ])('%d seconds are printed as %s', (seconds, text) => expect(formatSeconds(seconds)).toBe(text));

  test('a timestamp is printed as time ago, or as ahead of the clock if in the future', () => {
    const now = new Date('2026-11-21T10:00:00Z');
    expect(formatTimeAgo('2026-11-21T06:55:00.000Z', now)).toBe('3 h 5 min ago');
    expect(formatTimeAgo('2026-11-21T10:01:00.000Z', now)).toBe('1 min ahead of this clock');
  });

  test('a table aligns its columns and leaves no blanks at the end of a line', () => {
    expect(
      formatTable([
        ['a', 'bb', 'c'],
        ['aaa', 'b', 'cc'],
      ]),
    ).toEqual(['a    bb  c', 'aaa  b   cc']);
  });
});

describe('progress output', () => {
  test('progress output shows the amount, rate and remaining time, as far as they are known', () => {
    expect(formatProgress({ bytes: 5e6 })).toBe('5.0 MB');
    expect(formatProgress({ bytes: 5e6, of: 15e6 }, 1e6)).toBe('5.0 MB of about 15.0 MB, 1.0 MB/s, about 10 s left');
    expect(formatProgress({ bytes: 20e6, of: 15e6 }, 1e6)).toBe('20.0 MB of about 15.0 MB, 1.0 MB/s');
  });

  test('verbose output has a line when a dump starts, one every 10 seconds, and one when it ends', () => {
    const lines: string[] = [];
    let now = 0;
    const view = createLineBasedProgressView(
      (line) => lines.push(line),
      ['app', 'participant'],
      true,
      () => now,
    );
    const progress = createCaptureProgress(view, () => now);
    jest.useFakeTimers();
    progress.onEvent('app', { kind: 'started' });
    view.begin('participant');
    view.end('participant', 'done at once');
    jest.runAllTimers();
    jest.useRealTimers();
    expect(lines.shift()).toBe('participant  done at once');
    for (now = 1000; now <= 30_000; now += 1000) {
      progress.onEvent('app', { kind: 'progress', progress: { bytes: now * 1000 } });
    }
    progress.onEvent('app', { kind: 'failed', error: new Error('gone') });
    expect(lines[0]).toBe('app          in progress');
    expect(lines).toHaveLength(5);
    expect(lines[1]).toContain('10.0 MB, 1.0 MB/s');
    expect(lines.at(-1)).toBe('app          failed: gone');
  });

  test('without --verbose, progress is printed only for a task that takes long or fails', () => {
    const lines: string[] = [];
    const view = createLineBasedProgressView((line) => lines.push(line), ['fast', 'slow', 'fail']);
    jest.useFakeTimers();
    for (const name of ['fast', 'slow', 'fail']) view.begin(name);
    jest.advanceTimersByTime(9000);
    view.end('fast', '1 kB');
    view.fail('fail', 'gone');
    jest.runAllTimers();
    jest.useRealTimers();
    view.end('slow', '1 GB');
    expect(lines).toEqual(['fail  failed: gone', 'slow  in progress', 'slow  1 GB']);
  });

  test('progress output shows no transfer rate in the first second, or before any data has moved', () => {
    expect([computeRate(10_000, 0.8), computeRate(0, 5), computeRate(5e6, 5)]).toEqual([undefined, undefined, 1e6]);
  });
});

describe('error output', () => {
  const cause = new Error('EROFS: read-only file system');
  const error = new VaultUnavailable('the vault cannot be written', 'Mount it writable.', { cause });

  test('an error is printed with its name, causes and remedy', () => {
    expect(formatFailure(error, 4)).toEqual([
      'VaultUnavailable: the vault cannot be written',
      '  because: EROFS: read-only file system',
      '  Mount it writable.',
    ]);
    expect(toFailureJson(error)).toEqual({
      code: 'VAULT_UNAVAILABLE',
      error: {
        name: 'VaultUnavailable',
        message: 'the vault cannot be written',
        remedy: 'Mount it writable.',
        because: ['EROFS: read-only file system'],
      },
    });
  });

  test('an error name such as NotADocument becomes the code NOT_A_DOCUMENT in JSON output', () => {
    const codeOf = (name: string) => toFailureJson(Object.assign(new Error(), { name })).code;
    expect(['NotADocument', 'S3Refused', 'TypeError'].map(codeOf)).toEqual([
      'NOT_A_DOCUMENT',
      'S3_REFUSED',
      'TYPE_ERROR',
    ]);
  });

  test('a bug is printed with its location and what to report', () => {
    const text = formatFailure(new TypeError('x is undefined'), 70).join('\n');
    expect(text).toMatch(/TypeError: x is undefined\n\s+at /);
    expect(text).toContain('Please report it');
  });

  test('an interruption by a signal is not printed as a failure', () => {
    expect(toFailureJson(new Interrupted('SIGINT'))).toMatchObject({ code: 'INTERRUPTED' });
  });

  test('an error with circular causes is still printed', () => {
    const ring = new Error('a');
    ring.cause = ring;
    expect(formatFailure(ring, 70).filter((line) => line.includes('because')).length).toBeLessThanOrEqual(5);
  });
});
