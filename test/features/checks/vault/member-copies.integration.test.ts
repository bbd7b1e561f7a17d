import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Assessment } from '../../../../src/core/checks/findings.ts';
import { listProblems } from '../../../../src/core/checks/problems.ts';
import { NetworkName, toInstant } from '../../../../src/core/names.ts';
import { createFolderVault } from '../../../../src/local/folder/folder-vault.ts';
import { updateMember } from '../../../../src/vault/members/members.ts';
import { startChainCli } from '../../../support/chain/cli.ts';
import { readTestTime } from '../../../support/clock.ts';

test('`status` has no warning about a member that lets the operator read its bucket', async () => {
  await using fixture = await startChainCli(8);
  await fixture.cli('backup');
  const listStatusProblems = async () => {
    const assessment = Assessment.parse((await fixture.cli('status')).json()['assessment']);
    return listProblems(assessment).map(({ main }) => main.problem);
  };
  const before = await listStatusProblems();

  const vault = createFolderVault(join(fixture.cwd, 'vault'));
  const registry = { vault, clock: { now: readTestTime }, network: NetworkName.parse('acme'), by: 'ann' };
  const place = { region: 'us-east-1', account: '333333333333', endpoint: 'http://127.0.0.1:9' };
  const report = { at: toInstant(readTestTime()), faults: [], reads: true };
  await updateMember(registry, 'bank-a', {
    what: 'register',
    destination: { kind: 'bucket', bucket: 'copy', ...place },
  });
  await updateMember(registry, 'bank-a', { what: 'check', report });
  await updateMember(registry, 'bank-a', { what: 'set', environmentBackupTarget: true });

  expect(await listStatusProblems()).toEqual(before);
});
