import { expect, test } from '@jest/globals';
import { adaptToStack } from '../../../src/cli/render/for-stack.ts';

test('with `--stack`, a remedy names the stack and the CDK app', () => {
  expect(adaptToStack('Name it in the config, and run `ledgerhold members list`.', 'Mine')).toBe(
    'Name it in the CDK app, and run `ledgerhold members list --stack Mine`.',
  );
});

test.each([
  ['Add a secondVault to the config.', 'Add a secondVault to the CDK app.'],
  ['In the config, remove the config’s `volume`', 'In the CDK app, remove the CDK app’s `volume`'],
  ['Name the config of that network with --config.', 'Name the stack of that network with --stack.'],
  ['In /state/Mine.yaml, replace the key', 'In the CDK app, replace the key'],
  ['Add it to the config of lightningd', 'Add it to the config of lightningd'],
])('with `--stack`, “%s” reads “%s”', (text, adapted) => {
  expect(adaptToStack(text, 'Mine', '/state/Mine.yaml')).toBe(adapted);
});

test.each(['status --stack Mine', 'verify --vault copy', 'member check', 'init --take-over'])(
  '`--stack` is not added to `ledgerhold %s`',
  (command) => {
    expect(adaptToStack(`\`ledgerhold ${command}\``, 'Mine')).toBe(`\`ledgerhold ${command}\``);
  },
);
