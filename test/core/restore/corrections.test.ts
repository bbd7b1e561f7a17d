import { expect, test } from '@jest/globals';
import { groupCorrections, mergeChoices } from '#core/restore/corrections.ts';

test('a name and a secret need a new plan', () => {
  expect(groupCorrections(['name=old', 'bank/app:key=arn:a', 'secret=arn:key=b', 'option-group=c'])).toEqual({
    corrections: ['bank/app:key=arn:a', 'option-group=c'],
    others: ['name=old', 'secret=arn:key=b'],
  });
});

test.each([
  ['key=c', ['subnet-group=s']],
  ['app:key=c', ['key=a', 'subnet-group=s']],
  ['other:key=c', ['key=a', 'bank/app:key=b', 'subnet-group=s']],
])('%s replaces only the earlier choices that it covers', (later, kept) => {
  expect(mergeChoices(['key=a', 'bank/app:key=b', 'subnet-group=s'], [later])).toEqual([...kept, later]);
});
