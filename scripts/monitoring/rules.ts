import { stringify } from 'yaml';
import { ALARMS, type Alarm, type AlarmName, getRunbookPath, isServeAlarm } from '#core/alarms/alarms.ts';
import { type MetricName, STALE_AFTER_SECONDS, toFullMetricName } from '#features/serve/metrics/names.ts';

/** Matches every `serve`. The chart replaces this text by the labels of its own Service. */
const EVERY_SERVE = 'network!=""';

const STALE_MINUTES = STALE_AFTER_SECONDS / 60;

const select = (name: MetricName, ...matchers: string[]): string =>
  `${toFullMetricName(name)}{${[EVERY_SERVE, ...matchers].join(', ')}}`;

/** RPO_EXCEEDED becomes LedgerholdRpoExceeded. */
const toAlertName = (alarm: AlarmName): string =>
  `Ledgerhold${alarm.toLowerCase().replace(/(?:^|_)(\w)/g, (_, letter: string) => letter.toUpperCase())}`;

function createRule(
  alarm: AlarmName,
  condition: { expr: string; for?: string },
  summary: string,
  description?: string,
) {
  const { means, level }: Alarm = ALARMS[alarm];
  return {
    alert: toAlertName(alarm),
    ...condition,
    labels: { severity: level === 'page' ? 'critical' : 'warning', level, alarm },
    annotations: { summary, description: description ?? means, runbook: getRunbookPath(alarm) },
  };
}

/** `serve` decides when an alarm is raised, so its rules have no thresholds. Two more notice that it no longer does. */
export function listRules() {
  const assessed = select('assessment_timestamp_seconds');
  const raisedByServe = Object.keys(ALARMS)
    .filter(isServeAlarm)
    .filter((alarm) => alarm !== 'SILENT');
  return [
    ...raisedByServe.map((alarm) =>
      createRule(
        alarm,
        { expr: `max by (namespace, network, subject) (${select('alarm_raised', `alarm="${alarm}"`)}) == 1` },
        `${alarm} for {{ $labels.subject }} ({{ $labels.network }})`,
      ),
    ),
    createRule(
      'WATCHDOG_SILENT',
      { expr: `min by (namespace, network) (${select('assessment_stale')}) == 1` },
      'The checks of {{ $labels.network }} hang',
      `serve has not finished its checks for ${STALE_MINUTES} minutes: do not trust the other alerts until this one ends`,
    ),
    createRule(
      'SILENT',
      {
        // The first part names a network that has gone while others remain. The second never expires.
        expr: `(group by (namespace, network) (last_over_time(${assessed}[1d])) unless on (namespace, network) ${assessed}) or on () absent(${assessed})`,
        for: `${STALE_MINUTES}m`,
      },
      'No checks from serve{{ with $labels.network }} of {{ . }}{{ end }}',
      'serve has stopped, restarts again and again, or cannot be scraped: there may be no backups, and no other alert',
    ),
  ];
}

export const renderRules = (): string =>
  `# Generated from src/core/alarms/alarms.ts by \`npm run generate\`.\n${stringify(
    { groups: [{ name: 'ledgerhold', rules: listRules() }] },
    { lineWidth: 0 },
  )}`;
