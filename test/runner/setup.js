import { types } from 'node:util';
import { expect } from '@jest/globals';

// This is the test file's copy of the environment. A program to which a test passes it starts as it does for users,
// without the preload that global-setup.js has added for the bundler.
delete process.env.NODE_OPTIONS;

// `toMatchObject({ message: /text/ })` accepts any message, because Jest takes a RegExp for an object without
// properties. Lint finds the literal form; this also fails the test if the RegExp comes from a variable.
expect.addEqualityTesters([
  (actual, expected) => {
    if (typeof actual === 'string' && types.isRegExp(expected)) {
      throw new Error(`${expected} is compared with a string: wrap it in expect.stringMatching()`);
    }
  },
]);
