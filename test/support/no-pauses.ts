import { jest } from '@jest/globals';
import { systemRetryTiming } from '../../src/protocols/retry.ts';

// For the whole file that imports this: a new attempt at a node follows the failed one at once.
jest.spyOn(systemRetryTiming, 'pause').mockImplementation(async (_seconds, signal) => signal.throwIfAborted());
