import { describe } from '@jest/globals';
import '../../support/no-pauses.ts';
import { openMockDriver } from './stand-in-driver.ts';
import { defineStories } from './stories.ts';

describe('MultiChain, on the stand-in', () => defineStories(openMockDriver));
