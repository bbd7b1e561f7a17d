import { describe, test } from '@jest/globals';
import { startMockGoQuorum } from '../../fakes/quorum/goquorum.ts';
import { createGoQuorumDriver } from './goquorum.ts';
import { playStory, STORIES } from './stories.ts';

describe('the fake GoQuorum', () => {
  test.each(STORIES.map((story) => [story.name, story] as const))('%s', async (_name, story) => {
    await using standIn = await startMockGoQuorum();
    await playStory(story, createGoQuorumDriver(standIn.binary), standIn);
  });
});
