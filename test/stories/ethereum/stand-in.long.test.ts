import { describe, test } from '@jest/globals';
import { startMockGoQuorum } from '../../fakes/quorum/goquorum.ts';
import { IS_LONG_RUN } from '../../support/seeds.ts';
import { createGoQuorumDriver } from './goquorum.ts';
import { playStory, STORIES } from './stories.ts';

const stories = STORIES.filter(({ isRepeat }) => IS_LONG_RUN || !isRepeat);

describe('the fake GoQuorum', () => {
  test.each(stories.map((story) => [story.name, story] as const))('%s', async (_name, story) => {
    await using standIn = await startMockGoQuorum();
    await playStory(story, createGoQuorumDriver(standIn.binary), standIn);
  });
});
