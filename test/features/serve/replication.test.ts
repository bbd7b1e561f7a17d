import { expect, test } from '@jest/globals';
import type { NodeReplication } from '../../../src/features/checks/replication.ts';
import { createAlarmBoard, type Notification } from '../../../src/features/serve/alarm-board.ts';
import { updateReplicationAlarms } from '../../../src/features/serve/replication.ts';
import { FakeTime } from '../../fakes/fake-time.ts';

const well: NodeReplication = { node: 'sync', problems: [] };
const wrong: NodeReplication = { node: 'sync', problems: ['it replicates asynchronously'] };

/** Checks once for each pair of looks. */
async function noticesAfter(...looks: readonly (readonly NodeReplication[])[]): Promise<string[]> {
  const notices: Notification[] = [];
  const tell = async (notice: Notification) => void notices.push(notice);
  const clock = new FakeTime('2026-11-21T06:30Z');
  const alarms = createAlarmBoard({ network: 'net', clock, channels: [{ name: 'test', send: tell }], warn: () => {} });
  const left = [...looks];
  const replication = async () => left.shift() ?? [];
  while (left.length > 0)
    await updateReplicationAlarms({ replication, alarms, pause: async () => {} }, AbortSignal.any([]));
  return notices.map(({ alarm, state, what }) => `${alarm} ${state}: ${what}`);
}

test('a standby that is only started again raises no alarm', async () => {
  expect(await noticesAfter([wrong], [well])).toEqual([]);
});

test('nor does one that is started again while another node is looked at twice', async () => {
  const other = { ...wrong, node: 'other' };
  expect(await noticesAfter([wrong], [well, other], [well, { ...other, problems: [] }])).toEqual([]);
});

test('what stays wrong does, once, until it is well again; a node that cannot be judged changes nothing', async () => {
  expect(await noticesAfter([wrong], [wrong], [wrong], [wrong], [], [well])).toEqual([
    'REPLICATION_UNSAFE raised: it replicates asynchronously',
    'REPLICATION_UNSAFE cleared: its databases replicate as required',
  ]);
});
