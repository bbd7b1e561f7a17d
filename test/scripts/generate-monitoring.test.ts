import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { ALARMS, isServeAlarm } from '#core/alarms/alarms.ts';
import { METRICS } from '#features/serve/metrics/names.ts';
import { renderMonitoringFiles } from '#scripts/generate-monitoring.ts';
import { listRules } from '#scripts/monitoring/rules.ts';

const resolve = (path: string) => join(import.meta.dirname, '../..', path);

test.each(Object.entries(renderMonitoringFiles()))(
  'the generated file %s is up to date (npm run generate)',
  (path, text) => {
    expect(readFileSync(resolve(path), 'utf8')).toBe(text);
  },
);

test('every alarm that `serve` can raise has a Prometheus rule with a runbook', () => {
  const rules = listRules();
  expect(rules.map(({ labels }) => labels.alarm)).toEqual(
    expect.arrayContaining(Object.keys(ALARMS).filter(isServeAlarm)),
  );
  expect(rules.filter(({ annotations }) => !existsSync(resolve(annotations.runbook)))).toEqual([]);
});

test('the manual names each metric', () => {
  const page = readFileSync(resolve('docs/monitoring.md'), 'utf8');
  expect(Object.keys(METRICS).filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});
