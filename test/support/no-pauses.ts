import { jest } from '@jest/globals';
import { realPatience } from '../../src/protocols/patience.ts';

// For the whole file that imports this: a new attempt at a node follows the failed one at once.
jest.spyOn(realPatience, 'pause').mockImplementation(async (_seconds, signal) => signal.throwIfAborted());
