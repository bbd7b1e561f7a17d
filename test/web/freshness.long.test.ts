import { appendFile, readdir, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { type Consortium, startConsortium } from '../support/console/consortium.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startConsoleProgram } from '../support/console/program.ts';

describeWithChromium('a console that stays open', (getBrowser) => {
  let consortium: Consortium;
  const inVault = (...path: string[]) => join(consortium.cwd, 'vault', ...path);

  beforeAll(async () => {
    consortium = await startConsortium({ blocks: 30, blocksPerFile: 10 });
    await appendFile(join(consortium.cwd, 'ledgerhold.yaml'), 'timeZone: Asia/Tokyo\n');
    consortium.setHead(9);
    await consortium.run(['backup', '--node', 'settlement'], 3);
    for (const hoursAgo of [2, 1]) await consortium.run(['backup', '--node', 'validator-1'], hoursAgo);
  });
  afterAll(async () => consortium[Symbol.asyncDispose]());

  async function open(...args: string[]) {
    const stack = new AsyncDisposableStack();
    const program = stack.use(await startConsoleProgram(['--allow-actions', ...args], consortium));
    const view = stack.use(await openConsolePage(getBrowser(), program));
    return { ...view, program, [Symbol.asyncDispose]: () => stack.disposeAsync() };
  }

  test('a form sends only what was changed, and the Chain view promises no run without a scheduler', async () => {
    await consortium.run(['nodes', 'set', 'settlement', '--enable']);
    await using view = await open();
    const { page, panel } = view;
    const shown = panel('Schedule').getByRole('definition');
    await view.open('Chain');

    await page.getByLabel('Enabled').uncheck();
    await page.getByRole('button', { name: 'Save' }).click();
    await shown.getByText('Off', { exact: true }).waitFor();
    await consortium.run(['nodes', 'set', 'settlement', '--enable']);
    await page.getByLabel('Frequency').selectOption('3');
    await page.getByRole('button', { name: 'Save' }).click();

    await view.waitForResult('Backed up 3 times a day');
    await panel('Schedule').getByText('No scheduler seen').waitFor();
    const { json } = await consortium.validator.run(['nodes', 'list']);
    expect(json['nodes']).toMatchObject([{ enabled: true, timesADay: 3 }]);
  });

  test('the Report view is the downloaded report, keeps its period, fits a phone, and prints alone', async () => {
    await using view = await open();
    const { page } = view;
    await view.open('Report');
    await page.getByLabel('From').fill('2026-01-01');
    await page.getByRole('button', { name: 'Show' }).click();
    await page.reload();
    const report = page.locator('.report article');
    await report.getByText(/^2026-01-01 00:00 to .*all times in Asia\/Tokyo/).waitFor();
    expect(await page.getByLabel('From').inputValue()).toBe('2026-01-01');

    await using saved = await getBrowser().newPage();
    await saved.setContent((await view.download('Download')).text);
    expect(await report.textContent()).toBe(await saved.locator('main').textContent());

    await page.setViewportSize({ width: 390, height: 800 });
    expect((await report.boundingBox())?.height).toBeLessThan(3000);
    await page.emulateMedia({ media: 'print' });
    expect(
      await page
        .getByRole('navigation')
        .or(page.getByRole('button', { name: 'Show' }))
        .count(),
    ).toBe(0);
    expect(await report.locator('.criterion').first().isVisible()).toBe(true);
    expect(view.faults).toEqual([]);
  });

  test('while the vault is away, views stay in grey, and they recover by themselves', async () => {
    await using view = await open();
    const { page, panel } = view;
    await panel('Nodes').getByText('validator-1').first().waitFor();

    await rename(inVault(), inVault('../vault-away'));
    await symlink(inVault(), inVault());
    await page.getByText('The vault is unreachable').waitFor();
    await page.getByText(/^Stale: /).waitFor();
    expect(await panel('Nodes').getByRole('row').count()).toBe(3);
    await view.open('Report');
    await page.getByText('Nothing is known').waitFor();

    await rm(inVault());
    await rename(inVault('../vault-away'), inVault());
    await page.locator('.report article').waitFor();
    await page.locator('.stale').waitFor({ state: 'detached' });
  });

  test('an action that a restarted console does not know has ended', async () => {
    await using view = await open();
    const { page, program } = view;
    consortium.setHead(29);
    const release = consortium.holdBlock(25);
    await view.open('Chain');
    await page.getByRole('button', { name: 'Back up now' }).click();
    await view.panel('Backup in progress').waitFor();

    await program.stop();
    release();
    await using restarted = await startConsoleProgram(
      ['--allow-actions', '--port', new URL(program.url).port],
      consortium,
    );
    await page.goto(await restarted.takeLink());
    await view.waitForResult('no longer knows this action');
    await view.open('Chain');
    await page.getByRole('button', { name: 'Back up now' }).click();
    await view.waitForResult('Backup settlement/2 is finished');
  });

  test('the page asks before it ends a pause or removes a member', async () => {
    await consortium.addMember('meridian');
    await consortium.run(['members', 'set', 'meridian', '--no-target']);
    await using view = await open();
    const { page, panel } = view;
    await view.open('Members');
    const confirm = async (label: string, text: string) => {
      await page.getByRole('button', { name: `${label} meridian` }).click();
      await page.getByRole('dialog').getByText(text).waitFor();
      expect(await findAccessibilityViolations(page)).toEqual([]);
      await page.getByRole('dialog').getByRole('button', { name: label }).click();
    };

    await confirm('Resume', 'overrides its choice');
    await panel('1 member').getByText('All delivered').waitFor();
    await confirm('Remove', 'It keeps its files');
    await panel('1 member').getByText('Left', { exact: true }).waitFor();
  });

  test('damage that is found elsewhere changes the open plan, the open report and the backup’s page', async () => {
    await using recovery = await open();
    await using report = await open();
    await using offline = await open('--offline');
    const intact = report.page.locator('.report summary', { hasText: 'Backups are intact' });
    const waitForPlan = async (set: string) => {
      for (const { panel } of [recovery, offline])
        await panel('Steps of the recovery').getByText(set).first().waitFor();
    };
    for (const view of [recovery, offline]) await view.open('Recovery');
    await report.open('Report');
    await waitForPlan('validator-1/2');
    await intact.locator('.result.met').waitFor();

    const runs = inVault('sets/validator-1/runs');
    const dumps = (await readdir(runs, { recursive: true })).filter((file) => /participant.*\.age$/.test(file));
    const newest = join(runs, dumps.toSorted().at(-1) ?? '');
    await writeFile(newest, (await readFile(newest)).toReversed());
    expect((await consortium.validator.run(['verify', 'validator-1/2'])).status).toBe(1);

    await waitForPlan('validator-1/1');
    await intact.locator('.result.not-met').waitFor();
    await recovery.page.goto(`${recovery.program.url}/#/backups/validator-1/2`);
    await recovery.page.getByText('This backup cannot be restored').waitFor();
    expect(await recovery.panel('To restore this backup').count()).toBe(0);
  });
});
