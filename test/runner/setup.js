import { types } from 'node:util';
import { expect } from '@jest/globals';
import { setProcessProxy } from '../../src/io/http/process-proxy.ts';

// The last command of another file may have set one.
setProcessProxy(undefined);

// `toMatchObject({ message: /text/ })` accepts any message, because Jest takes a RegExp for an object without
// properties. Lint finds the literal form; this also fails the test if the RegExp comes from a variable.
expect.addEqualityTesters([
  (actual, expected) => {
    if (typeof actual === 'string' && types.isRegExp(expected)) {
      throw new Error(`${expected} is compared with a string: wrap it in expect.stringMatching()`);
    }
  },
]);
