import { jest } from '@jest/globals';
import { systemRetryTiming } from '#protocols/shared/retry.ts';

// Importing this file removes the pauses between retries, for the whole test file.
jest.spyOn(systemRetryTiming, 'pause').mockImplementation(async (_seconds, signal) => signal.throwIfAborted());
