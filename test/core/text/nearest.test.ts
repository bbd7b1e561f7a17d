import { expect, test } from '@jest/globals';
import { findNearestWord, formatSuggestion } from '#core/text/nearest.ts';

test.each([
  ['particpant', 'participant'],
  ['validator_app', 'validator-app'],
  ['identities', 'identities'],
  ['x', undefined],
  ['', undefined],
  ['something else', undefined],
])('the suggestion for the typo %j is %j', (word, found) => {
  expect(findNearestWord(word, ['identities', 'validator-app', 'participant'])).toBe(found);
});

test('an error lists all valid choices if none is similar to the typo', () => {
  expect(formatSuggestion('besu', ['splice', 'canton'])).toBe('Use one of splice, canton.');
  expect(formatSuggestion('cantn', ['splice', 'canton'])).toBe('Did you mean "canton"?');
});
