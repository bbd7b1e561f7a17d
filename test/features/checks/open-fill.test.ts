import { renameSync, rmSync } from 'node:fs';
import { beforeEach, expect, test } from '@jest/globals';
import type { Assessment } from '#core/checks/findings.ts';
import { assessNetwork } from '#features/checks/assess.ts';
import { openFillJournal } from '#features/restore/records/fills.ts';
import { createHistoryRunner } from '../../support/chain/toy-history.ts';
import { BACKED_UP_AT, CHAIN_NODE_CONFIG, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

beforeEach(async () => {
  const place = { vault: folder.openVault(), keys: folder.keys, network: 'toy-net', now: () => BACKED_UP_AT };
  await (await createHistoryRunner(place, 5)).run('one');
  renameSync(folder.resolve('vault'), folder.resolve('copy'));
});

async function assessDuringFill(request: { from?: string[] }, more = ''): Promise<Assessment> {
  const ctx = await folder.load([CHAIN_NODE_CONFIG], { hours: 48, more });
  await openFillJournal(ctx, request).record('copying');
  return assessNetwork(ctx, { reach: ['vault', 'config'] });
}

function expectAdviceToFinishFill({ needsAttention, findings }: Assessment): void {
  expect(needsAttention).toBe(true);
  expect(findings.map(({ code }) => code)).toContain('FILL_UNFINISHED');
  expect(findings.find(({ id }) => id === 'restorable')?.remedy).toMatch(/^Backups wait until the vault is filled/);
  expect(JSON.stringify(findings)).not.toContain('ledgerhold backup');
}

test.each([
  ['a named copy', { from: ['copy'] }, ''],
  ['the second vault', {}, 'secondVault: { folder: ./copy }'],
])('during a fill from %s, its backups count, and no backup is advised', async (_, request, more) => {
  const assessment = await assessDuringFill(request, more);

  expect(assessment.recovery).toMatchObject([{ restorable: 'yes', backup: 'consortium/1' }]);
  expectAdviceToFinishFill(assessment);
});

test('during a fill from a copy that cannot be read, it is unknown whether a node can be restored', async () => {
  rmSync(folder.resolve('copy'), { recursive: true });
  const assessment = await assessDuringFill({ from: ['copy'] });

  expect(assessment.recovery).toMatchObject([{ restorable: 'unknown' }]);
  expectAdviceToFinishFill(assessment);
});
