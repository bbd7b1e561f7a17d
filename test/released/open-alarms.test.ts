import { rm } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { assessNetwork } from '#features/checks/assess.ts';
import { createAlarmBoard, type KnownAlarms } from '#features/serve/alarms/alarm-board.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { SET_NODE, useStatusFolder } from '../support/status-folder.ts';

const folder = useStatusFolder();

/** What 0.10.0 has stored in the state folder for each situation. */
const SITUATIONS: [string, string | undefined, KnownAlarms][] = [
  ['an overdue backup', undefined, { 'toy-1/RPO_EXCEEDED': '', 'toy-1/SET_UNPROVEN': 'PROTOCOL_UNKNOWN' }],
  [
    'a damaged backup',
    'vault/sets/toy-1/runs',
    { 'toy-1/SET_DAMAGED': 'NOT_RESTORABLE, RECEIPT_MISSING', 'toy-1/SET_UNPROVEN': 'PROTOCOL_UNKNOWN' },
  ],
];

test.each(SITUATIONS)(
  'an alarm that 0.10.0 opened for %s is neither sent again nor resolved',
  async (_, lost, before) => {
    await folder.sealSet('one');
    if (lost !== undefined) await rm(folder.resolve(lost), { recursive: true });
    const ctx = await folder.load([SET_NODE], { hours: 48 });

    const announced: string[] = [];
    const idle = async () => {};
    const alarms = createAlarmBoard({
      network: 'toy-net',
      clock: ctx.clock,
      channels: [],
      warn: (line) => void announced.push(line),
      known: { before, file: { read: async () => before, write: idle } },
    });
    const assess = () => assessNetwork(ctx, { reach: ['vault', 'config'] });
    await refreshAlarms({ alarms, assess, pause: idle, ping: idle, log: () => {} }, ctx.signal);

    expect(
      Object.fromEntries(alarms.listRaised().map(({ node, alarm, reason }) => [`${node}/${alarm}`, reason])),
    ).toEqual(before);
    expect(announced).toEqual([]);
  },
);
