import { expect, test } from '@jest/globals';
import { formatRecoveredConfig } from '#cli/render/setup.ts';
import type { RecoveredConfig } from '#features/setup/recover-config.ts';

const MOVED: RecoveredConfig = {
  file: '/project/ledgerhold.yaml',
  page: '/project/recovery.txt',
  vault: 's3://second',
  isSecondVault: true,
  storedAt: '2026-12-01T00:00:00.000Z',
  nodes: ['bank'],
  keys: [],
  omitted: [],
  missing: [],
  placeholderLines: [],
  moved: { account: '222222222222', region: 'eu-west-1', outdated: [] },
};
const DEPLOY = expect.stringContaining('cdk deploy');

const listCommands = (recovered: RecoveredConfig): string[] =>
  formatRecoveredConfig(recovered, (argv) => argv.join(' '), undefined).filter((line) => line.startsWith('  '));

test('in the second account, the backups are deployed before the restore', () => {
  expect(listCommands(MOVED)).toEqual(['  init --take-over', DEPLOY, '  restore run']);
});

test('after an attack, the restore is only planned, and the backups are deployed last', () => {
  const attacked = { ...MOVED, asOf: '2026-12-02T00:00:00.000Z' };
  expect(listCommands(attacked)).toEqual(['  init --take-over', '  restore plan', DEPLOY]);
});
