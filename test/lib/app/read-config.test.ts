import { inspect } from 'node:util';
import { expect, test } from '@jest/globals';
import { withConfigFile } from '#lib/app/read-config.ts';

test('the error for a missing config file suggests `ledgerhold init`, and has no stack trace', () => {
  let thrown: unknown;
  try {
    withConfigFile('no-such-config.yaml', (config) => config);
  } catch (error) {
    thrown = error;
  }
  expect(thrown).toMatchObject({ name: 'ConfigMissing' });
  // Node prints an error that nobody catches like this.
  const printed = inspect(thrown);
  expect(printed).toMatch(/the config file \/.*no-such-config.yaml cannot be read\n.*`ledgerhold init`/);
  expect(printed).not.toMatch(/^\s+at /m);
});
