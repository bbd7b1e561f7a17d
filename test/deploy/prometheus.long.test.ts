import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { stringify } from 'yaml';
import { reserveFreePorts, type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';
import type { createDashboard } from '#scripts/monitoring/dashboard.ts';
import { listRules } from '#scripts/monitoring/rules.ts';
import { type CliFixture, PROGRAM, startCliFixture } from '../support/cli/fixture.ts';
import { describeWithPrograms } from '../support/deploy/describe.ts';
import { ROOT, runProgram } from '../support/deploy/tools.ts';
import { type Loopback, serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

const RULES = join(ROOT, 'deploy/helm/monitoring/rules.yaml');

describeWithPrograms(['promtool'], 'the Prometheus alert rules', () => {
  /** A case for `promtool test rules`: the alerts that fire, as the values of `ALERTS`, at each of some times. */
  const createCase = (series: Record<string, string>, firing: Record<string, readonly string[]>) => ({
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({ series: `ledgerhold_${name}`, values })),
    promql_expr_test: Object.entries(firing).map(([time, alerts]) => ({
      expr: 'count by (alarm, network, subject) (ALERTS{alertstate="firing"})',
      eval_time: time,
      exp_samples: alerts.map((labels) => ({ labels: `{${labels}}`, value: 1 })),
    })),
  });
  const assessed = (network: string) => `assessment_timestamp_seconds{network="${network}"}`;

  test('Prometheus alerts fire for each alarm of `serve`, and when `serve` hangs or is gone', async () => {
    const alarms = listRules().flatMap(({ expr, labels }) => (expr.includes('alarm_raised') ? [labels.alarm] : []));
    const tests = [
      ...alarms.map((alarm) => {
        const labels = `alarm="${alarm}", network="a", subject="node"`;
        return createCase(
          { [assessed('a')]: '1x9', [`alarm_raised{${labels}}`]: '_ 1 1 stale' },
          { '0m': [], '1m': [labels], '3m': [] },
        );
      }),
      createCase(
        { [assessed('a')]: '1x9', 'assessment_stale{network="a"}': '0 1' },
        { '0m': [], '1m': ['alarm="WATCHDOG_SILENT", network="a"'] },
      ),
      // One of two networks goes away. The other only restarts.
      createCase(
        { [assessed('a')]: '1 stale', [assessed('b')]: '1 stale _x10 1x20' },
        { '14m': [], '20m': ['alarm="SILENT", network="a"'] },
      ),
      // It has never finished its checks.
      createCase({ 'start_time_seconds{network="a"}': '0+60x20' }, { '14m': [], '16m': ['alarm="SILENT"'] }),
    ];
    const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-rules-'));
    try {
      await writeFile(join(folder, 'test.yaml'), stringify({ rule_files: [RULES], tests }));
      expect(runProgram(['promtool', 'check', 'rules', RULES])).toContain('SUCCESS');
      expect(runProgram(['promtool', 'test', 'rules', join(folder, 'test.yaml')])).toContain('SUCCESS');
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});

function defineScrapeTests() {
  let fixture: CliFixture;
  let receiver: Loopback;
  const programs: SupervisedProgram[] = [];
  let target = '';
  let prometheus = '';

  async function query(expr: string): Promise<{ metric: Record<string, string>; value: [number, string] }[]> {
    const response = await fetch(`http://${prometheus}/api/v1/query?query=${encodeURIComponent(expr)}`);
    if (!response.ok) throw new Error(`${expr}: ${await response.text()}`);
    return ((await response.json()) as { data: { result: [] } }).data.result;
  }
  const waitForSeries = (expr: string) =>
    pollUntilDefined(async () => (await query(expr).catch(() => []))[0], expr, 200);

  // One node is healthy. The other's database does not exist, and the receiver refuses the alarm about it.
  beforeAll(async () => {
    fixture = await startCliFixture();
    receiver = await serve((_, response) => response.writeHead(400).end());
    [target = '', prometheus = ''] = (await reserveFreePorts(2)).map((port) => `127.0.0.1:${port}`);
    const broken =
      '{ name: broken, protocol: canton, components: { participant: { postgres: { url: { env: NO_DB_URL } } } } }';
    await fixture.config(
      'two.yaml',
      `${fixture.yaml}  - ${broken}\nnotify: { webhook: { url: "${receiver.origin}" } }\n`,
    );
    const scrape_configs = [{ job_name: 'ledgerhold', static_configs: [{ targets: [target] }] }];
    const global = { scrape_interval: '500ms', evaluation_interval: '500ms' };
    await fixture.config('prometheus.yaml', stringify({ global, rule_files: [RULES], scrape_configs }));
    const at = (name: string) => join(fixture.folder, name);
    const NO_DB_URL = Object.assign(new URL(fixture.network.participantUrl), { pathname: '/missing' }).href;
    const env = { ...process.env, ...fixture.env, NO_DB_URL, STATE_DIRECTORY: at('state') };
    programs.push(
      startSupervisedProgram([process.execPath, PROGRAM, 'serve', '--config', at('two.yaml'), '--listen', target], env),
      startSupervisedProgram(
        [
          'prometheus',
          `--config.file=${at('prometheus.yaml')}`,
          `--storage.tsdb.path=${at('data')}`,
          `--web.listen-address=${prometheus}`,
        ],
        process.env,
      ),
    );
    const ended = programs.map((each) => each.ended.then((end) => Promise.reject(new Error(JSON.stringify(end)))));
    await Promise.race([waitForSeries('ledgerhold_restorable{node="validator-1", state="yes"} == 1'), ...ended]);
  });
  afterAll(async () => {
    await Promise.all(programs.map((each) => each.stop()));
    await receiver[Symbol.asyncDispose]();
    await fixture.stop();
  });

  test('Prometheus fires an alert for a failed backup, while `serve` keeps running', async () => {
    const { metric } = await waitForSeries('ALERTS{alertname="LedgerholdRunFailed", alertstate="firing"}');
    expect(metric).toMatchObject({ network: 'acme', subject: 'broken', severity: 'warning' });
    expect(await query('ALERTS{subject="validator-1"}')).toEqual([]);
    expect((await fetch(`http://${target}/healthz`)).status).toBe(200);
  });

  test('the metrics of `serve` pass promtool', async () => {
    const text = await (await fetch(`http://${target}/metrics`)).text();
    expect(text).toContain('ledgerhold_runs_total{network="acme",node="validator-1",result="sealed"}');
    expect(runProgram(['promtool', 'check', 'metrics'], text)).toBe('');
  });

  test('every dashboard query returns data', async () => {
    const text = await readFile(join(ROOT, 'deploy/helm/monitoring/dashboard.json'), 'utf8');
    const { panels } = JSON.parse(text.replaceAll('$network', 'acme')) as ReturnType<typeof createDashboard>;
    await waitForSeries('count_over_time(ledgerhold_needs_attention[1m]) > 1');
    const answers = new Map<string, Record<string, number>>();
    for (const { title, targets } of panels) {
      for (const { expr, refId } of targets) {
        const series = await query(expr);
        answers.set(
          `${title} ${refId}`,
          Object.fromEntries(series.map(({ metric, value }) => [Object.values(metric).join(), Number(value[1])])),
        );
      }
    }
    expect([...answers].filter(([, answer]) => Object.keys(answer).length === 0)).toEqual([]);
    expect(Object.fromEntries(answers)).toMatchObject({
      'Must a person act? A': { '': 1 },
      'Can the node be restored? A': { 'validator-1': 1, broken: -1 },
      'Raised alarms A': { 'RUN_FAILED,broken': 1 },
      'What a restore would lose B': { 'validator-1': 6 * 3600 },
    });
  });
}

describeWithPrograms(['prometheus', 'promtool'], 'a Prometheus that scrapes serve', () =>
  describeWithPostgres('with a running validator', defineScrapeTests),
);
