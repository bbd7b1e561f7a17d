// jest.config.js gives tests this module for `fast-check`, so that every property uses the seed that Jest prints.
import { jest } from '@jest/globals';
import { configureGlobal } from '../../node_modules/fast-check/lib/fast-check.js';

configureGlobal({ seed: jest.getSeed() });

export * from '../../node_modules/fast-check/lib/fast-check.js';
