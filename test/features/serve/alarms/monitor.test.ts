import { expect, test } from '@jest/globals';
import type { AlarmBoard, RaisedAlarm } from '#features/serve/alarms/alarm-board.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { toTestAssessment, toTestNotChecked } from '#test/support/alarms/assessment.ts';

test.each([
  ['chains', 'bank', 'BLOCKS_REPLACED', 'bank/3', true],
  ['chains', 'other', 'BLOCKS_REPLACED', 'bank/3', false],
  ['chains', 'bank', 'RPO_EXCEEDED', '', false],
  ['positions', 'acme', 'CHECK_FAILED', 'positions', true],
  ['positions', undefined, 'CHECK_FAILED', 'positions', false],
  ['replication', 'bank', 'REPLICATION_UNSAFE', '', true],
])(
  'if the check "%s" of %s cannot run, only its own alarms stay raised (alarm %s, reason "%s", stays: %s)',
  async (id, subject, alarm, reason, stays) => {
    const answers: boolean[] = [];
    const sync: AlarmBoard['sync'] = async (_, couldNotCheck) =>
      void answers.push(couldNotCheck({ alarm, node: 'bank', reason } as RaisedAlarm));
    const notChecked = [toTestNotChecked(id, subject)];
    const ports = {
      alarms: { sync, flush: async () => {} } as unknown as AlarmBoard,
      assess: async () => ({ ...toTestAssessment(), notChecked }),
      pause: async () => {},
      log: () => {},
      ping: async () => {},
    };
    await refreshAlarms(ports, AbortSignal.any([]));
    expect(answers).toEqual([stays]);
  },
);
