import { describe, expect, test } from '@jest/globals';
import type { Result } from '#core/evidence/record.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { type RepositoryReader, readBackNode } from '#vault/read-back/read-back.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

const REPOSITORY = 'pgbackrest:main:repo1';
const VERIFIED: Result = { kind: 'repository-damage', repository: REPOSITORY, damaged: [], unread: [] };
const whole = (seq: number): Result => ({ kind: 'repository-read', seq });
const damaged = (seq: number): Result => ({ kind: 'damaged', seq, file: `${REPOSITORY}/${seq}F`, text: 'gone' });
const inRepository = (seq: number) => ({
  pgbackrest: JSON.stringify({
    stanza: 'main',
    repo: 1,
    label: `${seq}F`,
    data: '/d',
    database: 'd',
    user: 'u',
    bytes: 1,
  }),
});
const answering = (results: Result[], bytes = 1): RepositoryReader => ({
  list: async () => ({ seqs: [1, 2, 3], bytes }),
  read: async () => ({ results, failure: undefined }),
});
const readBack = async (node: ReturnType<typeof createNotedNode>, repositories?: RepositoryReader) =>
  readBackNode(
    { ...node, trust: await node.readTrust(), repositories },
    { node: 'toy-1', kind: 'sets', bytesPerDay: 1e6 },
  );

async function createThreeBackups() {
  const node = createNotedNode();
  const snapshots = [];
  for (const seq of [1, 2, 3]) {
    await node.backUp(inRepository(seq));
    const { slot = '', fence = 0 } = (await readManifest(node.vault, 'toy-1', seq))?.value ?? {};
    snapshots.push({ kind: 'volume' as const, id: `${REPOSITORY}/${seq}F`, isReady: true, slot, fence });
  }
  return { node, volumes: { snapshots, places: new Set([REPOSITORY]) } };
}

describe('data outside the vault', () => {
  test('reading the reference to a volume snapshot does not count as reading the backup, and raises no alarm', async () => {
    const node = createNotedNode();
    await node.backUp({ volumeSnapshot: 'toys/one' });
    expect(await readBack(node)).toMatchObject({ whole: 1 });
    expect(await node.readRecovery()).toMatchObject({ restorable: 'yes', read: { state: 'never' } });
    expect(await node.listAlarms()).toEqual([]);
  });

  test('snapshots are stated as unread, and are never overdue', async () => {
    const node = createNotedNode();
    await node.backUp({ volumeSnapshot: 'toys/one' });
    await readBack(node);
    node.wait(40);
    expect((await node.readRecovery()).readBack).toMatchObject([{ text: '1 backup unread in snapshots', overdue: 0 }]);
  });

  test('a repository that takes the budget of 40 days becomes overdue, although its references are read', async () => {
    const { node } = await createThreeBackups();
    const reader = answering([VERIFIED, ...[1, 2, 3].map(whole)], 40e6);
    const isOverdue = [];
    for (const days of [0, 36, 4]) {
      node.wait(days);
      await readBack(node, reader);
      isOverdue.push((await node.listAlarms()).includes('READ_BACK_OVERDUE'));
    }
    expect(isOverdue).toEqual([false, true, false]);
  });

  test('a repository that does not answer is not read, raises no alarm and lets nothing expire', async () => {
    const { node, volumes } = await createThreeBackups();
    const failure = new VaultUnavailable('no answer', 'Wait.');
    expect(await readBack(node, { ...answering([]), list: () => Promise.reject(failure) })).toMatchObject({
      whole: 3,
      failure,
    });
    expect(await node.readRecovery()).toMatchObject({ backup: 'toy-1/3', read: { state: 'never' } });
    expect([await node.listAlarms(), await node.listKept({ volumes })]).toEqual([[], [1, 2, 3]]);
  });

  test('damage in pgBackRest makes status, plan and retention use the older backup, also after the vault is read again', async () => {
    const { node, volumes } = await createThreeBackups();
    await readBack(node, answering([whole(1), whole(2), damaged(3)]));
    await recordResults({ ...node, trust: await node.readTrust(), by: 'verify' }, 'toy-1', [
      { kind: 'read', seq: 3, files: [] },
    ]);
    expect(await node.readRecovery()).toMatchObject({ backup: 'toy-1/2', read: { state: 'good' } });
    expect([await node.listAlarms(), await node.choose(), await node.listKept({ volumes })]).toEqual([
      ['SET_DAMAGED'],
      2,
      [2, 3],
    ]);
    await expect(node.choose({ set: 'toy-1/3' })).rejects.toMatchObject({ name: 'NoSafeSet' });
  });

  test('an earlier read lets nothing expire if the read before the deletion has no result', async () => {
    const { node, volumes } = await createThreeBackups();
    await readBack(node, answering([1, 2, 3].map(whole)));
    expect(await node.listKept({ volumes })).toEqual([3]);
    expect(await node.listKept({ volumes, repositoryResults: [] })).toEqual([1, 2, 3]);
  });

  test.each([false, true])(
    'a repository of twice the daily budget is read every second day (tests fail: %s)',
    async (fails) => {
      const node = createNotedNode();
      const wasRead = [];
      for (const seq of [1, 2, 3]) {
        await node.backUp(inRepository(seq));
        const failed: Result = { kind: 'restore', seq, failure: 'no', data: `${REPOSITORY}/${seq}F` };
        if (fails) await recordResults({ ...node, trust: await node.readTrust(), by: 'test' }, 'toy-1', [failed]);
        wasRead.push((await readBack(node, answering([VERIFIED, whole(seq)], 2e6))).bytes > 2e6);
      }
      expect(wasRead).toEqual([true, false, true]);
    },
  );

  test('a repository that only others fill is read every fifth day', async () => {
    const node = createNotedNode();
    await node.backUp({});
    const reader = { ...answering([VERIFIED]), list: async () => ({ seqs: [], archives: [REPOSITORY], bytes: 5e5 }) };
    const wasRead = [];
    for (const days of [0, 4, 1]) {
      node.wait(days);
      wasRead.push((await readBack(node, reader)).bytes >= 5e5);
    }
    expect(wasRead).toEqual([true, false, true]);
  });
});
