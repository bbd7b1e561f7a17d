import { expect, test } from '@jest/globals';
import { findMachineSchedule } from '#core/retention/machine-schedule.ts';

test('a machine’s backups are counted by its own schedule, and not by a faster one of another node', () => {
  const machines = [
    { node: 'fast', schedule: { everySeconds: 3600, timeZone: 'UTC' } },
    { node: 'slow', schedule: { everySeconds: 86_400, timeZone: 'UTC' } },
  ];
  expect(findMachineSchedule(machines, 'slow')).toMatchObject({ everySeconds: 86_400 });
});
