import { once } from 'node:events';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Page } from 'playwright-core';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { findAccessibilityViolations, openBlankPage } from '../support/console/browser.ts';
import { type Consortium, startConsortium } from '../support/console/consortium.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startNginx } from '../support/console/nginx.ts';
import { startProvider, type TestProvider } from '../support/console/provider.ts';
import { pollUntilDefined } from '../support/processes.ts';

const OPERATOR = 'On call (operator@example.test)';

async function signIn(page: Page, account: string): Promise<void> {
  await page.getByRole('link', { name: 'Sign in' }).click();
  await page.getByLabel('Account').fill(account);
  await page.getByRole('button', { name: 'Continue' }).click();
}

describeWithChromium('the console of `serve`, behind nginx and below a path', (getBrowser) => {
  const cleanUps: (() => PromiseLike<unknown>)[] = [];
  let consortium: Consortium;
  let provider: TestProvider;
  let url = '';
  let log = '';
  const waitForLog = (pattern: RegExp) =>
    pollUntilDefined(async () => pattern.exec(log) ?? undefined, `${pattern}`, 50);
  const openPage = () => openBlankPage(getBrowser(), [url, provider.origin], { ignoreHTTPSErrors: true });

  beforeAll(async () => {
    consortium = await startConsortium({ blocks: 30, blocksPerFile: 10 });
    cleanUps.push(() => consortium[Symbol.asyncDispose]());
    consortium.setHead(29);
    await consortium.run(['backup', '--node', 'settlement']);
    const [port = 0, consolePort = 0] = await reserveFreePorts(2);
    const nginx = await startNginx(port, consolePort);
    url = `https://localhost:${port}/ledgerhold`;
    provider = await startProvider(url);
    cleanUps.push(
      () => nginx[Symbol.asyncDispose](),
      () => provider[Symbol.asyncDispose](),
    );
    const { validator, cwd } = consortium;
    const yaml = await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8');
    await validator.config(
      'ledgerhold.yaml',
      `${yaml}members: [{ id: bank-a, folder: members/bank-a }]\nconsole: ${JSON.stringify(provider.config)}\n`,
    );
    provider.isDown = true;
    const child = validator.start(['serve', '--console-listen', `127.0.0.1:${consolePort}`], provider.env);
    const closed = once(child, 'close');
    cleanUps.push(() => (child.kill('SIGINT'), closed));
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      log += text;
    });
    await waitForLog(/nobody can sign in to the console/);
    provider.isDown = false;
  });
  afterAll(async () => {
    for (const cleanUp of cleanUps.toReversed()) await cleanUp();
  });

  test('`serve` runs backups even if the web console’s sign-in provider was down at startup', async () => {
    expect(await waitForLog(/validator-1\/1/)).toBeDefined();
  });

  test('a user with the viewer role can browse the web console, but cannot start actions', async () => {
    await using view = await openPage();
    const { page, panel } = view;
    await page.goto(`${url}#/chain`);
    await page.getByRole('link', { name: 'Sign in' }).waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await signIn(page, 'stranger');
    await page.getByText('is neither a viewer nor an operator').waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    await page.context().clearCookies();

    await page.goto(`${url}/#/chain`);
    await signIn(page, 'viewer');
    await panel('Coverage').getByText('Blocks 0 to 29').waitFor();
    await page.getByText('<img src=x onerror=alert(1)>').waitFor();
    expect(await page.locator('img').count()).toBe(1);
    expect(await findAccessibilityViolations(page)).toEqual([]);
    for (const name of ['Overview', 'Backups', 'Members', 'Recovery', 'Chain']) {
      await view.open(name);
      const actions = /^(Add|Back up|Deliver|Download \S+zst|Save|Test|Verify)/;
      expect([name, await page.getByRole('button', { name: actions }).count()]).toEqual([name, 0]);
    }
    const post = `fetch('${url}/api/actions', { method: 'POST', body: '{"kind":"deliver"}' }).then((r) => r.status)`;
    expect(await page.evaluate(post)).toBe(403);
    expect(view.faults).toEqual([]);
  });

  test('an operator adds a consortium member, watches the upload, downloads a file and signs out', async () => {
    const folder = join(consortium.cwd, 'members/bank-a');
    await using view = await openPage();
    const { page, panel } = view;
    await page.goto(`${url}/#/members`);
    await signIn(page, 'operator');
    const addMember = async (name: string) => {
      await page.getByRole('button', { name: 'Add member' }).click();
      await page.getByLabel('Name').selectOption(name);
      expect(await findAccessibilityViolations(page)).toEqual([]);
      await page.getByRole('dialog').getByRole('button', { name: 'Add member' }).click();
    };
    await addMember('bank-a');
    await view.waitForResult('its destination failed the check');
    await mkdir(folder, { recursive: true });
    await addMember('bank-a');
    await view.waitForResult(/^Delivered/);
    await panel('1 member').getByText('All delivered').waitFor();
    await page.getByRole('button', { name: 'Add member' }).click();
    await page.getByRole('dialog').getByText('The config has no member that is not added yet').waitFor();
    await page.keyboard.press('Escape');
    const { json } = await consortium.validator.run(['members', 'list']);
    expect(json['members']).toMatchObject([{ state: 'active', by: expect.stringContaining(OPERATOR) }]);
    expect(log).toContain(`${OPERATOR}: Add bank-a: bank-a receives the backups`);

    for (const dismiss of (await page.getByRole('button', { name: /^Dismiss/ }).all()).toReversed())
      await dismiss.click();
    await view.open('Chain');
    const { name, bytes } = await view.download(/^Download .*block-0*20-/);
    // The browser replaces the colons of the name.
    expect(bytes).toEqual(await readFile(join(consortium.cwd, 'vault/chain/settlement', name.replaceAll('_', ':'))));

    await waitForLog(/validator-1\/1/);
    await view.open('Recovery');
    await page.getByRole('button', { name: 'Back up and test' }).click();
    expect((await waitForLog(/Test a restore of validator-1: (?!started).*/))[0]).toContain('passed its restore test');
    await view.open('Overview');
    const row = panel('Nodes').getByRole('row', { name: /^validator-1/ });
    for (const text of [/^Verified .* ago/, /^Restore tested .* ago/, 'Decryption key never tested', /^scheduler seen/])
      await row.getByText(text).waitFor();

    const cookies = await page.context().cookies();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('link', { name: 'Sign in' }).click();
    await page.getByLabel('Account').waitFor();
    await page.context().addCookies(cookies);
    await page.goto(url);
    await page.getByText('You are not signed in').waitFor();
    expect(view.answers.join()).not.toContain(provider.env['CONSOLE_SECRET']);
    expect(view.faults).toEqual([]);
  });
});
