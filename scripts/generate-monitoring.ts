import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { renderDashboard } from './monitoring/dashboard.ts';
import { renderRules } from './monitoring/rules.ts';

/** The generated files by their paths. They are in the chart, because Helm reads nothing outside it. */
export const renderMonitoringFiles = (): Record<string, string> => ({
  'deploy/helm/monitoring/rules.yaml': renderRules(),
  'deploy/helm/monitoring/dashboard.json': renderDashboard(),
});

if (import.meta.main)
  for (const [path, text] of Object.entries(renderMonitoringFiles()))
    writeFileSync(join(import.meta.dirname, '..', path), text);
