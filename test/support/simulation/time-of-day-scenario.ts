import { createCalendar } from '#core/time/calendar.ts';
import { createSchedule, DAY_SECONDS } from '#core/time/schedule.ts';
import { parseSimulatedConfig } from './config.ts';
import { type Failure, toFailure } from './scenario.ts';
import { DAY, MINUTE } from './simulation.ts';
import { Year, type YearKind } from './year.ts';
import { QUIET } from './year-events.ts';
import { installYearPorts } from './year-ports.ts';
import { createScheduler } from './year-scenario.ts';

/** Days without a fault for a node with `every: 1 day`. */
export interface DailyBackups {
  readonly kind: YearKind;
  readonly timeZone: string;
  readonly at: string;
  /** A date after 2027, in which simulations begin. */
  readonly from: string;
  readonly days: number;
}

/** Resolves to a failure unless each day has one backup, and no alarm is raised. */
export async function runDailyBackups(
  { kind, timeZone, at, from, days }: DailyBackups,
  ...scenario: [seed: number, counts: Record<string, number>, isVerbose: boolean]
): Promise<Failure | undefined> {
  const year = new Year(scenario, kind, createScheduler);
  const removePorts = installYearPorts(year);
  const document = JSON.parse(year.config?.configText ?? '');
  year.config = parseSimulatedConfig({ ...document, timeZone, nodes: [{ ...document.nodes[0], every: '1 day', at }] });
  year.machine.skip(Date.parse(`${from}T12:00Z`) - year.trueTime);
  year.configChangedAt = year.trueTime;
  const calendar = createCalendar(timeZone);
  const schedule = createSchedule(DAY_SECONDS, timeZone, at);
  try {
    await year.scheduler.start();
    await year.pass(10 * MINUTE);
    // The first backup does not wait for its time.
    const first = year.dumpTimes.length;
    for (let day = 0; day < days; day++) {
      // The quiet hours are left out. After a change of the clocks, a start may come an hour early or late.
      const now = new Date(year.trueTime);
      const due = schedule.next(now).getTime();
      const marginMs = (due - schedule.last(now).getTime() === DAY ? 0 : 60) * MINUTE;
      year.machine.skip(due - marginMs - 6 * MINUTE - year.trueTime);
      await year.pass(2 * marginMs + 31 * MINUTE);
    }
    const [call] = year.calls;
    if (call !== undefined) year.fail(QUIET, `${call.alarm} (${call.level}): ${call.what}`);
    const dumped = year.dumpTimes.slice(first).map((time) => calendar.getDayNumber(new Date(time)));
    const counts = [...Map.groupBy(dumped, (day) => day).values()].map(({ length }) => length / year.components.length);
    if (counts.length !== days || counts.some((count) => count !== 1))
      year.fail('one backup a day', `the days have ${counts.join(', ')} backups`);
    return undefined;
  } catch (error) {
    return toFailure(scenario[0], year, error);
  } finally {
    removePorts();
  }
}
