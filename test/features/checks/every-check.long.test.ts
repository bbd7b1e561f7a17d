import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import type { CheckInfo, Need } from '#core/checks/results.ts';
import { ALL_CHECKS } from '#features/checks/registry.ts';
import { assessBeforeRestore } from '#features/checks/restore-plan.ts';
import type { ViewData } from '#features/console/contract.ts';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { DoctorJson, RELEASED_CHECK_IDS } from '#features/doctor/json.ts';
import { pingIfAllIsWell, refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { createServeMetrics } from '#features/serve/metrics/metrics.ts';
import { prepareServe } from '#features/serve/ports.ts';
import { FAULTS, type Fault } from '../../support/checks/faults.ts';
import { openFakeSite, type Site } from '../../support/checks/site.ts';
import { runWatchdog } from '../../support/checks/watchdog.ts';
import '../../support/no-pauses.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { type DemoNetwork, startPostgresDemoNetwork } from '../../support/sets/demo-network.ts';

const IDS = ALL_CHECKS.map(({ id }) => id);

test('every health check is documented and has a fault injection test', () => {
  expect(Object.keys(FAULTS).sort()).toEqual(IDS.toSorted());
  const manual = readFileSync(new URL('../../../spec/checks.md', import.meta.url), 'utf8');
  expect(IDS.filter((id) => !manual.includes(`\`${id}\``))).toEqual([]);
});

type Row = Fault & CheckInfo;

function getCheckExitCode({ alarm, isFirstDay = false, isUnread = false }: Row): number {
  if (alarm !== undefined || isFirstDay) return 1;
  return isUnread ? 3 : 0;
}

const WITHOUT_PROBES: readonly Need[] = ['vault', 'config', 'node', 'aws'];

/** A consumer that has what the check needs must have its finding. Any other must list it as not checked. */
function expectReported({ findings, notChecked }: Assessment, row: Row, reach: readonly Need[]): void {
  const { id, alarm, message, needs } = row;
  // The fault of `config` is a missing secret, as on a laptop: nothing is known to be wrong with the node.
  if (!reach.includes(needs) || ['config', 'no-probe', 'schema'].includes(id))
    expect(notChecked.map((each) => each.id)).toContain(id);
  else {
    const found = findings.map((each) => ({ id: each.id, alarm: each.alarm, message: each.message }));
    expect(found).toContainEqual({ id, alarm, message: expect.stringMatching(message) });
  }
}

async function expectInDoctor(site: Site, { id, message, doctorOptions = [] }: Row): Promise<string> {
  const { exit, json, stdout, stderr } = await site.cli('doctor', '--json', ...doctorOptions);
  const problems = DoctorJson.parse(json()).findings.filter(({ level }) => level !== 'ok');
  const check = RELEASED_CHECK_IDS[id] ?? id;
  expect(problems).toContainEqual(expect.objectContaining({ check, text: expect.stringMatching(message) }));
  expect(exit === 0).toBe(problems.every(({ level }) => level === 'warn'));
  return stdout + stderr;
}

async function expectInStatus(site: Site, row: Row): Promise<string> {
  const { id, alarm, follows = [], needs, message } = row;
  const checked = await site.cli('status', '--check', '--json');
  expect(checked.json()).not.toHaveProperty('error');
  const assessment = Assessment.parse(checked.json()['assessment']);
  expectReported(assessment, row, WITHOUT_PROBES);
  const alarming = assessment.findings.flatMap((each) => (each.alarm === undefined ? [] : [each.id]));
  expect(new Set(alarming)).toEqual(new Set(alarm === undefined ? [] : [id, ...follows]));
  expect(checked.exit).toBe(getCheckExitCode(row));
  const { exit, stdout, stderr } = await site.cli('status', '--verbose');
  expect(exit).toBe(0);
  expect(`${stdout}${stderr}`.replace(/\s+/g, ' ')).toMatch(needs === 'probe' ? /not checked: this machine/ : message);
  return checked.stdout + stdout + stderr;
}

/** Runs the pass of `serve` over the checks. `serve --once` would mend several of the faults by a new backup first. */
async function expectInServe(site: Site, row: Row): Promise<void> {
  const ctx = await site.load();
  if (row.refusal !== undefined) return expect(prepareServe(ctx)).rejects.toThrow(row.refusal);
  const metrics = createServeMetrics(ctx.config.network, ctx.clock);
  const ports = metrics.observe([], { ...(await prepareServe(ctx)).ports, pause: async () => {} });
  // A `serve` that has just started delays the page for a missed backup until it has tried that backup.
  for (const { name } of ctx.config.nodes) ports.onAttemptEnded?.(name);
  const assessment = await refreshAlarms(ports, ctx.signal);
  const pingsBefore = site.pings.length;
  await pingIfAllIsWell(assessment, ports, ctx.signal);
  if (row.isMendedByServe === true) {
    expect(assessment.findings).toContainEqual(expect.objectContaining({ id: row.id }));
    return;
  }
  expectReported(assessment, row, WITHOUT_PROBES);
  const { subject = '' } = assessment.findings.find(({ id }) => id === row.id) ?? {};
  if (row.alarm === undefined) expect(ports.alarms.listRaised()).toEqual([]);
  else expect(ports.alarms.isRaised(row.alarm, subject)).toBe(true);
  const rendered = await metrics.render();
  const series = row.needs === 'probe' ? 'checks_skipped' : 'findings';
  expect(rendered).toMatch(new RegExp(`^ledgerhold_${series}\\{.*check="${row.id}"`, 'm'));
  const needsAttention = Number(getCheckExitCode(row) !== 0);
  expect(rendered).toMatch(new RegExp(`^ledgerhold_needs_attention\\{.*\\} ${needsAttention}$`, 'm'));
  // The dead man's switch is the site's only receiver.
  const isRaised = assessment.findings.some(({ level }) => level !== 'show');
  if (ctx.config.notify?.deadMansSwitch !== undefined)
    expect(site.pings).toHaveLength(pingsBefore + (isRaised ? 0 : 1));
}

async function expectInWatchdog(site: Site, { id, gauge, alarm, isOnlyLogged }: Row): Promise<void> {
  const { gauges, log, messages } = await runWatchdog(site);
  // The faults of the watchdog's own tests do not raise these.
  if (alarm === 'HISTORY_GAP' || alarm === 'DRILL_FAILED') expect(messages.join('')).toContain(`Alarm: ${alarm}`);
  if (gauge !== undefined) return expect(gauges.get(gauge[0])).toBeGreaterThan(gauge[1]);
  // CloudWatch has failed runs from Step Functions.
  if (alarm === 'RUN_FAILED') return expect(log).toContainEqual(expect.objectContaining({ check: id, alarm }));
  if (isOnlyLogged === true) return expect(log).toContainEqual(expect.objectContaining({ check: id }));
  const except = log.findLast(({ message }) => message === 'not checked')?.['except'];
  expect(except).toEqual(expect.any(String));
  expect(String(except).split(' ')).not.toContain(id);
}

async function expectInConsole(site: Site, row: Row): Promise<void> {
  const service = await openVaultConsole(await site.load(), { allowActions: false });
  const { data } = await service.readView('overview', {});
  expectReported(Assessment.parse((data as ViewData<'overview'>).assessment), row, WITHOUT_PROBES);
}

describeWithPostgres('every command that reports checks shows the fault, or lists it as not checked', () => {
  let validator: DemoNetwork;
  beforeAll(async () => {
    validator = await startPostgresDemoNetwork({ megabytes: 0, updatesPerSecond: 2 });
  });
  afterAll(() => validator.stop());

  test.each(ALL_CHECKS.map((check) => ({ ...check, ...FAULTS[check.id] }) as Row))(
    'a failure of the health check $id is shown by the CLI, the web console and the monitoring Lambda',
    async (row) => {
      await using site = await openFakeSite();
      await row.cause(site, validator);
      const printed = [await expectInStatus(site, row)];
      expectReported(await assessBeforeRestore(await site.load(), {}), row, ['vault', 'config', 'aws']);
      await expectInConsole(site, row);
      await expectInWatchdog(site, row);
      if (row.isAboutServe !== true) await expectInServe(site, row);
      printed.push(await expectInDoctor(site, row));
      for (const secret of [site.password, validator.server.password, validator.client.clientSecret])
        expect(printed.join('')).not.toContain(secret);
    },
  );
});
