import { expect, test } from '@jest/globals';
import type { KmsKeyStatus } from '../../../src/core/kms.ts';
import { createAlarmBoard, type Notification } from '../../../src/features/serve/alarm-board.ts';
import { createKmsKeyAlarmCheck } from '../../../src/features/serve/key-watch.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { sealSetWithNotes } from '../../support/rotation/noted-sets.ts';

test('serve names the sets that are lost with a KMS key, once, and tells when the key is sound again', async () => {
  const vault = new MemoryVault();
  const notices = [] as Notification[];
  const said = [] as string[];
  await sealSetWithNotes(vault, 'toy-1', 'one', { kmsKeys: 'key-1' });
  await sealSetWithNotes(vault, 'toy-1', 'two', { kmsKeys: 'key-1 key-2' });
  await sealSetWithNotes(vault, 'toy-2', 'one', { kmsKeys: 'key-2' });
  const clock = { now: () => new Date('2026-11-01T00:00:00Z') };
  const channel = { name: 'test', send: async (notice: Notification) => void notices.push(notice) };
  const alarms = createAlarmBoard({ network: 'toy-net', clock, channels: [channel], warn: () => {} });
  let answer: () => KmsKeyStatus = () => ({ fault: 'PendingDeletion' });
  const look = async (key: string) => (key === 'key-1' ? answer() : {});
  const watch = createKmsKeyAlarmCheck(
    { vault, clock, report: ({ message }) => void said.push(message) },
    alarms,
    look,
  );
  const { signal } = new AbortController();
  await watch(signal);
  await watch(signal);
  const what = 'the KMS key key-1 is in danger (PendingDeletion): toy-1/1–2 cannot be restored without it';
  expect(notices).toMatchObject([{ alarm: 'KEY_ENDANGERED', node: 'toy-1', state: 'raised', what }]);

  answer = () => ({ unseen: 'throttled' });
  await watch(signal);
  expect([notices.length, said]).toEqual([1, ['the KMS key key-1 is not watched: throttled']]);
  answer = () => ({});
  await watch(signal);
  expect(notices.at(-1)).toMatchObject({ node: 'toy-1', state: 'cleared' });
});
