import { describe } from '@jest/globals';
import '../../support/no-pauses.ts';
import { openMockDriver } from './stand-in-driver.ts';
import { defineStories } from './stories.ts';

describe('MultiChain, on the fake node', () => defineStories(openMockDriver));
