import { settlesWithin } from '#io/async/time-limit.ts';
import type { AlarmBoard } from '../alarms/alarm-board.ts';
import { type MonitorPorts, refreshAlarms } from '../alarms/monitor.ts';

/** The longest time for which the startup check and its receivers delay the first backup. */
const HEAD_START_SECONDS = 15;

export interface StartupCheck {
  /** Resolves when backups may start. */
  readonly ready: Promise<unknown>;
  /** Settles like the check. No other check may start before. */
  readonly ended: Promise<unknown>;
}

/**
 * Sends the pages that are due before the first backup starts, because that backup may kill the process every time.
 * Other alarms wait for the next check: the work that is about to start may resolve them.
 */
export function startStartupCheck(ports: MonitorPorts, signal: AbortSignal): StartupCheck {
  const assess = async () => {
    const assessment = await ports.assess();
    return { ...assessment, findings: assessment.findings.filter(({ level }) => level !== 'notify') };
  };
  const keepAll = () => true;
  const alarms: AlarmBoard = { ...ports.alarms, sync: (found) => ports.alarms.sync(found, keepAll, signal) };
  const ended = refreshAlarms({ ...ports, assess, alarms }, signal);
  const sent = ended.then(() => alarms.flush(signal));
  return { ended, ready: settlesWithin(HEAD_START_SECONDS, sent, ports.pause, signal) };
}
