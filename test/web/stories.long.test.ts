import { randomUUID } from 'node:crypto';
import { readdir, rename } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Locator, Page } from 'playwright-core';
import { findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { type Consortium, startConsortium } from '../support/console/consortium.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startConsoleProgram } from '../support/console/program.ts';

/** Presses Tab until the element has the focus, and then the key. */
async function reachAndPress(page: Page, target: Locator, key: string): Promise<void> {
  await target.waitFor();
  for (let presses = 0; (await target.and(page.locator(':focus')).count()) === 0; presses += 1) {
    if (presses > 80) throw new Error('the keyboard does not reach the element');
    await page.keyboard.press('Tab');
  }
  await page.keyboard.press(key);
}

describeWithChromium('the console of a consortium', (getBrowser) => {
  let consortium: Consortium;
  beforeAll(async () => {
    consortium = await startConsortium({ blocks: 30, blocksPerFile: 10 });
    await consortium.run(['backup', '--node', 'validator-1'], 72);
  });
  afterAll(async () => consortium[Symbol.asyncDispose]());

  test('in the web console, an administrator schedules a chain’s backups, watches one and downloads the history', async () => {
    consortium.setHead(29);
    await using program = await startConsoleProgram(['--allow-actions'], consortium);
    await using view = await openConsolePage(getBrowser(), program);
    const { page, panel } = view;

    // By keyboard alone.
    await reachAndPress(page, page.getByRole('link', { name: 'Chain', exact: true }), 'Enter');
    await panel('Schedule').getByText('Off', { exact: true }).waitFor();
    await reachAndPress(page, page.getByLabel('Enabled'), 'Space');
    await reachAndPress(page, page.getByLabel('Frequency'), 'T');
    await reachAndPress(page, page.getByRole('button', { name: 'Save' }), 'Enter');
    await panel('Schedule').getByRole('definition').getByText('Twice a day').waitFor();
    const { json } = await consortium.validator.run(['nodes', 'list']);
    expect(json['nodes']).toMatchObject([{ node: 'settlement', enabled: true, timesADay: 2 }]);

    const release = consortium.holdBlock(25);
    await reachAndPress(page, page.getByRole('button', { name: 'Back up now' }), 'Enter');
    await panel('Backup in progress').getByText('20 of 30 blocks exported').waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    release();
    await view.waitForResult('Backup settlement/1 is finished');
    await panel('Coverage').getByText('Blocks 0 to 29').waitFor();
    expect(await panel('Validators on block 29').getByText('Agreed').count()).toBe(3);

    const { name, text } = await view.download('Download history');
    const { ok: _ok, code: _code, ...history } = (await consortium.validator.run(['history'])).json;
    expect([name, JSON.parse(text)]).toEqual(['settlement-history.json', history]);

    await panel('Coverage').getByText('Not all files verified yet').waitFor();
    await page.getByRole('button', { name: 'Verify' }).click();
    await panel('Coverage')
      .getByText(/^Verified .* ago/)
      .waitFor();
    expect(view.faults).toEqual([]);
    expect(await program.stop()).toBe(0);
  });

  test('in the web console, an administrator uploads backups to a member, then suspends and resumes uploads', async () => {
    const folder = await consortium.addMember('alpine-bank');
    await using program = await startConsoleProgram(['--allow-actions'], consortium);
    await using view = await openConsolePage(getBrowser(), program);
    const { page, panel } = view;
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();

    await view.open('Members');
    await press('Deliver now');
    await panel('1 member').getByText('All delivered').waitFor();
    expect((await readdir(folder, { recursive: true })).filter((file) => file.endsWith('.rlp.zst'))).toHaveLength(3);

    await press('Suspend alpine-bank');
    await page.getByLabel('Reason').fill('<b>unpaid</b> dues');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('<b>unpaid</b> dues').waitFor();

    await rename(folder, `${folder}-moved`);
    await press('Resume alpine-bank');
    await page.locator('.job.fail').waitFor();
    await rename(`${folder}-moved`, folder);
    await press('Check alpine-bank');
    await view.waitForResult('The destination passed the check');
    await press('Resume alpine-bank');
    await panel('1 member').getByText('Active', { exact: true }).waitFor();
    expect(view.faults).toEqual([]);
  });

  test('the console’s overview still loads if a node hangs, and does not show it as healthy', async () => {
    const release = consortium.holdBlock(0);
    await using program = await startConsoleProgram([], consortium);
    await using view = await openConsolePage(getBrowser(), program);
    await view.panel('Nodes').getByText('from settlement/1').waitFor();
    release();
    await view.page.getByText('By the vault alone').waitFor({ state: 'detached' });
    expect(view.answers.join()).toContain('"isPartial":true');
  });

  test('an on-call user finds in the console why a node is failing, and the command to run', async () => {
    const password = randomUUID();
    const wrong = Object.assign(new URL(consortium.env['PARTICIPANT_DB_URL']!), { password });
    const env = { ...consortium.env, PARTICIPANT_DB_URL: wrong.href };
    expect((await consortium.validator.run(['backup', '--node', 'validator-1'], env)).status).not.toBe(0);
    await using program = await startConsoleProgram([], { cwd: consortium.cwd, env });
    await using view = await openConsolePage(getBrowser(), program, { viewport: { width: 360, height: 740 } });
    const { page, panel } = view;

    await page.getByText(/problems? needs? attention/).waitFor();
    await panel('Nodes')
      .getByText(/^3 days/)
      .waitFor();
    await panel('Nodes').getByRole('img', { name: 'Backups on 1 day of the last 30' }).first().waitFor();
    expect(await panel('Nodes').locator('.reason').first().innerText()).not.toBe('');
    const problems = panel('Problems').getByRole('listitem');
    await problems.getByText(/the backup for .* failed.*password authentication failed/i).waitFor();
    const overdue = problems.filter({ hasText: 'RPO_EXCEEDED' });
    const command = await overdue.locator('.command code').first().innerText();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    expect(await page.getByRole('button', { name: /Back up|Verify/ }).count()).toBe(0);

    await overdue.getByRole('link', { name: 'Runbook' }).click();
    await page.getByRole('heading', { name: 'Runbook: RPO_EXCEEDED' }).waitFor();
    await page.getByRole('heading', { name: 'Do', exact: true }).waitFor();

    await view.open('Recovery');
    await overdue.waitFor();
    const [preview = '', recover = ''] = await panel('To restore').locator('.command code').allInnerTexts();
    const type = (line: string, variables?: typeof env) =>
      consortium.validator.run(line.replace('IDENTITY_FILE', 'identity.txt').split(' ').slice(1), variables);
    const shown = panel('Steps of the recovery').locator('li');
    await shown.first().waitFor();
    const steps = (await shown.allInnerTexts()).map((text) => ({ title: text.replace('(you)', '').trim() }));
    expect(preview.replace(' --dry-run', '')).toBe(recover);
    expect((await type(preview)).json).toMatchObject({ code: 'CHECKED' });
    expect((await type('ledgerhold restore plan --node validator-1', env)).json).toMatchObject({ steps });
    expect((await type(recover)).json.error?.name).toBe('FenceMissing');

    await view.open('Overview');
    expect((await type(command)).status).toBe(0);
    await overdue.waitFor({ state: 'detached' });
    await panel('Nodes').getByText('from validator-1/2').waitFor();

    await view.open('Backups');
    await panel('1 failed run').locator('summary').click();
    await panel('1 failed run')
      .getByText(/password authentication failed/)
      .last()
      .waitFor();
    await panel('1 failed run')
      .getByRole('row', { name: /^participant/ })
      .getByText(/did not finish|Not captured/)
      .waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.getByRole('link', { name: 'validator-1/2' }).click();
    await panel('Positions').getByText('participant, ledger-end').waitFor();
    await page.getByText(/the newest backup that is in order/).waitFor();
    await view.open('Recovery');
    expect(await page.getByRole('button', { name: 'Back up and test' }).count()).toBe(0);
    for (const secret of [password, consortium.validator.secret]) expect(view.answers.join()).not.toContain(secret);
    expect(view.faults).toEqual([]);
  });

  test('the overview shows the date of the weekly dry run', async () => {
    await using own = await startConsortium({ blocks: 1, blocksPerFile: 10 });
    // Its exit code is that of the checks.
    for (const hoursAgo of [8 * 24, 0]) await own.run(['serve', '--once'], hoursAgo).catch(() => {});
    await using program = await startConsoleProgram([], own);
    await using view = await openConsolePage(getBrowser(), program);

    const row = view.panel('Nodes').getByRole('row', { name: /^validator-1/ });
    await expect(row.getByText(/^Weekly dry run/).innerText()).resolves.toMatch(/passed on \d{4}-\d\d-\d\d/);
  });
});
