import type { Assessment } from '#core/checks/findings.ts';
import { settlesWithin } from '#io/async/time-limit.ts';
import { pingIfAllIsWell, refreshAlarms } from '../alarms/monitor.ts';
import { type RunQueue } from '../slots/turns.ts';
import type { ServePorts } from './ports.ts';
import { createRepeatableEvent } from './waiting.ts';

export const CHECK_SECONDS = 300;

/**
 * Runs the checks periodically, so that a hanging run raises an alarm too, and after work has ended. Nodes whose runs end
 * together share one pass. The dead man's switch is pinged only right after a pass.
 */
export function createMonitorLoop(ports: ServePorts, queue: RunQueue, signal: AbortSignal) {
  const { checkSeconds = CHECK_SECONDS, pingSeconds = Infinity, pause } = ports;
  const requested = createRepeatableEvent();
  let hasSucceeded = false;
  const request = (isSuccess = false) => {
    hasSucceeded ||= isSuccess;
    requested.fire();
  };
  const run = async (startupCheck: Promise<unknown>, onChecked: (assessment: Assessment) => void) => {
    let next = requested.next();
    await startupCheck;
    for (let untilPing = pingSeconds; ;) {
      const seconds = Math.min(checkSeconds, untilPing);
      if (await settlesWithin(seconds, next, pause, signal)) await queue.waitUntilIdle();
      else untilPing -= seconds;
      signal.throwIfAborted();
      next = requested.next();
      const isPingDue = hasSucceeded || untilPing <= 0;
      hasSucceeded = false;
      if (untilPing <= 0) untilPing = pingSeconds;
      const assessment = await refreshAlarms(ports, signal);
      onChecked(assessment);
      // No backup ends during planned work, so each pass stands in for one.
      const isPlanned = assessment.maintenance !== undefined || assessment.findings.some(({ waits }) => waits);
      if (isPingDue || isPlanned) await pingIfAllIsWell(assessment, ports, signal);
    }
  };
  return { request, run };
}
