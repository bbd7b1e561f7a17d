import { describe } from '@jest/globals';
import { createMockNetwork } from './stand-in.ts';
import { defineStories } from './stories.ts';

describe('Core Lightning, on the fake node', () => defineStories(createMockNetwork));
