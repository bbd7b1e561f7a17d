import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { listProblems } from '#core/checks/problems.ts';
import { NetworkName, toInstant } from '#core/names.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startChainCli } from '#test/support/chain/cli.ts';
import { readTestTime } from '#test/support/clock.ts';
import { updateMember } from '#vault/members/members.ts';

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
