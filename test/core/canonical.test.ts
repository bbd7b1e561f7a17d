import { describe, expect, test } from '@jest/globals';
import { serializeCanonicalJson, toCanonicalBytes } from '#core/canonical.ts';

describe('toCanonicalBytes', () => {
  test('canonical JSON sorts keys and leaves no white space', () => {
    expect(Buffer.from(toCanonicalBytes({ b: [1, 'é'], a: null })).toString()).toBe('{"a":null,"b":[1,"é"]}');
  });

  test('canonical JSON refuses values that JSON cannot represent', () => {
    expect(() => toCanonicalBytes(undefined)).toThrow(TypeError);
  });
});

describe('canonicalText', () => {
  test.each([
    ['{"a":{"b":1,"c":[{"d":"é"}]},"e":null}', true],
    // Objects list such names first, and in the order of their numbers.
    ['{"-":0,"10":1,"9":2}', true],
    ['{"-":0,"9":2,"10":1}', false],
    ['{"9":2,"10":1}', false],
    ['{"b":1,"a":2}', false],
    ['[{"b":1,"a":2}]', false],
    ['{"a": 1}', false],
    ['{"a":1}\n', false],
    ['{"a":1.0}', false],
    ['{"a":-0}', false],
    ['{"a":1,"a":1}', false],
    ['{"a":"\\u0061"}', false],
    ['{"a":"\\ud800"}', false],
    ['{"\\ud800":1}', false],
  ])('whether %s is already canonical JSON (sorted keys, no white space) is %s', (text, expected) => {
    expect(serializeCanonicalJson(JSON.parse(text)) === text).toBe(expected);
  });
});
