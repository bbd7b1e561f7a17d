import { expect, test } from '@jest/globals';
import { withOneMinuteCache } from '../../../src/features/shared/cache.ts';
import { FakeTime } from '../../fakes/fake-time.ts';

test('what `status --watch` asks of others is asked once a minute for each newest set', async () => {
  const time = new FakeTime('2026-11-21T04:00:00Z');
  const asked: string[] = [];
  const ask = withOneMinuteCache(time, async (key, word: string) => `${key} ${asked.push(word)}`);
  const answers = [await ask('a/1', 'one'), await ask('a/1', 'two'), await ask('a/2', 'three')];
  await time.pass('2026-11-21T04:00:59Z');
  answers.push(await ask('a/1', 'four'));
  await time.pass('2026-11-21T04:01:00Z');
  answers.push(await ask('a/1', 'five'));
  expect(answers).toEqual(['a/1 1', 'a/1 1', 'a/2 2', 'a/1 1', 'a/1 3']);
  expect(asked).toEqual(['one', 'three', 'five']);
});
