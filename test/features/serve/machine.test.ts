import { expect, test } from '@jest/globals';
import type { ServeAlarm } from '#core/alarms/alarms.ts';
import { countOwnAlarms } from '#features/serve/machine.ts';

const raise = (...alarms: ServeAlarm[]) => alarms.map((alarm) => ({ alarm, node: 'bank', reason: '' }));

test('a machine reports the alarms that the stack has none for', () => {
  const raised = raise('DRILL_FAILED', 'CHECK_FAILED', 'REPLICATION_UNSAFE');
  expect(countOwnAlarms(raised, [])).toEqual({ MachinePages: 2, MachineNotices: 1 });
});

test('an alarm that the stack raises too counts only if the running node has shown its cause', () => {
  const raised = raise('NODE_WENT_BACK', 'SET_DAMAGED', 'RUN_FAILED', 'REPLICA_FAILING');
  const found = raise('NODE_WENT_BACK', 'REPLICA_FAILING').map(({ alarm }) => ({ alarm, subject: 'bank' }));

  expect(countOwnAlarms(raised, [])).toEqual({ MachinePages: 0, MachineNotices: 0 });
  expect(countOwnAlarms(raised, found)).toEqual({ MachinePages: 1, MachineNotices: 0 });
});
