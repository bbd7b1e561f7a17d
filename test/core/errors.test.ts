import { describe, expect, test } from '@jest/globals';
import {
  defineError,
  dropFailure,
  ignoreError,
  LedgerholdError,
  readOrElse,
  runBestEffort,
  tryRead,
} from '#core/errors.ts';

const Plain = defineError('Plain', 'usage');
const OfDisk = defineError('OfDisk', 'external', (disk: string, options?: ErrorOptions) => [
  `the disk ${disk} is full`,
  `Free some of ${disk}.`,
  options,
]);

describe('defineError', () => {
  test('a custom error carries its name, category, message, suggested fix and cause', () => {
    const cause = new Error('below');
    const error = new Plain('it is off', 'Mend it.', { cause });
    expect({ ...error }).toEqual({ name: 'Plain', kind: 'usage', remedy: 'Mend it.' });
    expect(error).toMatchObject({ message: 'it is off', cause });
    expect(String(error)).toBe('Plain: it is off');
    expect(new Plain('a', 'b')).not.toHaveProperty('cause');
  });

  test('a custom error builds its message and suggested fix from its arguments', () => {
    const cause = new Error('below');
    const error = new OfDisk('/dev/sda', { cause });
    expect(error).toMatchObject({ message: 'the disk /dev/sda is full', remedy: 'Free some of /dev/sda.', cause });
    // @ts-expect-error -- the disk is missing
    expect(new OfDisk().message).toBe('the disk undefined is full');
  });

  test('custom error classes have their own names, and work with instanceof', () => {
    const error: unknown = new OfDisk('/dev/sda');
    expect(error).toBeInstanceOf(LedgerholdError);
    expect(error).toBeInstanceOf(OfDisk);
    expect(error).not.toBeInstanceOf(Plain);
    expect([Plain.name, OfDisk.name]).toEqual(['Plain', 'OfDisk']);
  });
});

describe('the meaning of an error', () => {
  const Away = defineError('Away', { kind: 'external', means: 'unread' });
  const Gone = defineError('Gone', { kind: 'violation', means: 'absent' });

  test('is declared with its kind, and is not inherited', () => {
    const Special = defineError('Special', 'external', undefined, Away);
    expect(new Away('a', 'b')).toMatchObject({ kind: 'external', means: 'unread' });
    expect(new Special('a', 'b').means).toBeUndefined();
  });

  test('decides whether `ignoreError` takes its class', () => {
    expect(ignoreError(Gone)(new Gone('a', 'b'))).toBeUndefined();
    expect(() => ignoreError(Gone)(new Away('a', 'b'))).toThrow(Away);
    expect(dropFailure(Away, Plain)(new Away('a', 'b'))).toBeUndefined();
    // @ts-expect-error -- a failed read is no absence
    ignoreError(Away);
    // @ts-expect-error -- it declares no meaning
    ignoreError(Plain);
  });
});

describe('a read that may fail', () => {
  const failure = new OfDisk('/dev/sda');
  const fail = () => Promise.reject(failure);

  test('an empty answer is a value, and a failure has none', async () => {
    expect(await tryRead(async () => [])).toStrictEqual({ value: [] });
    expect(await tryRead(async () => undefined)).toStrictEqual({ value: undefined });
    const result = await tryRead(fail);
    expect(result).toStrictEqual({ failure });
    // @ts-expect-error -- the value exists only after a test for the failure
    expect(result.value).toBeUndefined();
  });

  test('the caller makes its result from the failure', async () => {
    expect(await readOrElse(fail, ({ message }) => `not checked: ${message}`)).toBe(
      'not checked: the disk /dev/sda is full',
    );
  });

  test('cleaning up gives no answer, whether it fails or not', async () => {
    expect(await runBestEffort(fail)).toBeUndefined();
    expect(await runBestEffort(async () => 1)).toBeUndefined();
  });

  test.each([tryRead, runBestEffort])('%p does not hide a bug', async (run) => {
    await expect(run(() => Promise.reject(new TypeError('a bug')))).rejects.toThrow(TypeError);
  });
});
