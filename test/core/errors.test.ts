import { describe, expect, test } from '@jest/globals';
import { defineError, LedgerholdError } from '../../src/core/errors.ts';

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
