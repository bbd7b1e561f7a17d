import { expect, jest, test } from '@jest/globals';
import { ComponentName, NodeName } from '../../../../src/core/names.ts';
import { VaultUnavailable } from '../../../../src/core/vault.ts';
import { readSuggestedJobs } from '../../../../src/features/backup/capture/previous-dump.ts';
import { MemoryVault } from '../../../fakes/memory-vault.ts';

const ORDER = { node: NodeName.parse('bank'), component: ComponentName.parse('participant') };

test('a first dump uses one connection, and so does one that cannot read the previous backup, and says so', async () => {
  const vault = new MemoryVault();
  const report = jest.fn();
  expect(await readSuggestedJobs(vault, ORDER, report)).toBe(1);
  expect(report).not.toHaveBeenCalled();

  jest.spyOn(vault, 'list').mockImplementation(() => {
    throw new VaultUnavailable('access denied', 'Allow it.');
  });
  expect(await readSuggestedJobs(vault, ORDER, report)).toBe(1);
  expect(report).toHaveBeenCalledWith({ bytes: 0, message: expect.stringContaining('access denied') });
});
