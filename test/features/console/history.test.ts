import { expect, test } from '@jest/globals';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { placeUserHold } from '#vault/sets/user-holds.ts';
import { createPruningNode } from '../../support/history/node.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

async function openConsole(bounds: readonly number[], more: string) {
  const vault = folder.openVault();
  const janitor = createFolderJanitor(folder.resolve('vault'));
  const node = createPruningNode(vault, janitor, folder.keys, BACKED_UP_AT.getTime());
  for (const [index, bound] of bounds.entries()) await node.backUp({ bound, end: 10 * index + 10 });
  const ports = { vault, signer: folder.keys.signer, clock: { now: () => BACKED_UP_AT } };
  const { manifest } = await requireSetBySelector(vault, 'bank/1');
  await placeUserHold(ports, manifest.value, { reason: 'case `7`', by: 'ann' });
  const ctx = await folder.load([SET_NODE.replace('toy-1', 'bank')], { more });
  const service = await openVaultConsole(ctx, { allowActions: false, offline: true });
  return async (view: string) => (await service.readView(view, { node: 'bank' })).data;
}

test('the console says why each backup is kept, and has the ranges and gaps of a node that prunes', async () => {
  const read = await openConsole([0, 0, 25], 'retention: { keepLast: 1, history: forever }');
  expect(await read('retention')).toMatchObject({
    decisions: {
      'bank/1': { keep: true, reasons: ['on hold: case `7` (ann)'], codes: ['on-hold'] },
      'bank/2': { keep: true, reasons: ['history: offsets 1 to 20 of participant'] },
    },
  });
  const stretch = { ranges: [{ to: '20' }, { after: '25' }], gaps: [{ after: '20', to: '25', counts: true }] };
  expect(await read('ranges')).toMatchObject({ history: { status: 'gaps', components: [{ stretches: [stretch] }] } });
});

test('without a policy it shows the holds, and no history of a node that has never pruned', async () => {
  const read = await openConsole([0, 0], '');
  const decisions = { 'bank/1': { seq: 1, keep: true, reasons: ['on hold: case `7` (ann)'], codes: ['on-hold'] } };
  expect(await read('retention')).toEqual({ decisions, refused: null });
  expect(await read('ranges')).toMatchObject({ history: null });
});
