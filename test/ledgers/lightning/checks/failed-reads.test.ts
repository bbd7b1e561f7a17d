import { expect, test } from '@jest/globals';
import { LightningSilent } from '#protocols/lightning/errors.ts';
import { assessError } from '#test/support/checks/assess-error.ts';

test('a stopped lightningd passes only if the node is backed up elsewhere, and pages nobody', () => {
  const error = new LightningSilent('lightning-rpc', 'ENOENT');

  expect(assessError(error, { reachable: ['bank'] })).toMatchObject({ state: 'unknown', findings: [] });
  expect(assessError(error, { reachable: ['bank'], isPatient: false }).state).toBe('unknown');
  expect(assessError(error).state).toBe('warn');
});
