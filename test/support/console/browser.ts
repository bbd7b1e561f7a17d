import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import type { ConsoleProgram } from './program.ts';

export const CHROMIUM = (process.env['PATH'] ?? '')
  .split(delimiter)
  .flatMap((folder) => [join(folder, 'chromium'), join(folder, 'chromium-browser')])
  .find((path) => existsSync(path));

/** Only for what hangs: the machine may be busy. */
const TIMEOUT_MS = 480_000;

export function launchChromium(): Promise<Browser> {
  if (CHROMIUM === undefined) throw new Error('chromium is not on the PATH');
  const args = ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update'];
  return chromium.launch({ executablePath: CHROMIUM, args: [...args, '--disable-sync'], timeout: TIMEOUT_MS });
}

export interface ConsolePage extends AsyncDisposable {
  readonly page: Page;
  /** Errors of the page's script, violations of its content security policy, and requests to other servers. */
  readonly faults: readonly string[];
  /** The text of every answer of the console's API so far. */
  readonly answers: readonly string[];
  /** Opens a view from the menu. */
  open(view: string): Promise<void>;
  /** The panel whose title has this text. */
  panel(title: string | RegExp): Locator;
  /** Waits until the result of an action has this text. */
  waitForResult(text: string | RegExp): Promise<void>;
  /** Clicks a button, and returns the file that the browser saves. */
  download(button: string | RegExp): Promise<{ name: string; text: string; bytes: Buffer }>;
}

/** Signs in with the program's link, in a browser profile of its own. */
export async function openConsolePage(
  browser: Browser,
  program: ConsoleProgram,
  options: BrowserContextOptions = {},
): Promise<ConsolePage> {
  const view = await openBlankPage(browser, [program.url], options);
  await view.page.goto(await program.takeLink());
  await view.page.getByRole('navigation', { name: 'Views' }).waitFor();
  return view;
}

/** Opens a browser profile whose page may call only addresses below `urls`. */
export async function openBlankPage(
  browser: Browser,
  urls: readonly string[],
  options: BrowserContextOptions = {},
): Promise<ConsolePage> {
  const context = await browser.newContext({
    viewport: { width: 1440, height: 900 },
    reducedMotion: 'reduce',
    ...options,
  });
  context.setDefaultTimeout(TIMEOUT_MS);
  const page = await context.newPage();
  const faults: string[] = [];
  const answers: string[] = [];
  page.on('pageerror', (error) => faults.push(error.message));
  page.on('console', (message) => message.text().includes('Content Security Policy') && faults.push(message.text()));
  page.on(
    'request',
    (request) =>
      urls.some((url) =>
        request
          .url()
          .replace(/^blob:.*/, url)
          .startsWith(url),
      ) || faults.push(`request to ${request.url()}`),
  );
  page.on('response', (response) => {
    if (response.url().includes('/api/'))
      void response.text().then(
        (text) => answers.push(text),
        () => {},
      );
  });
  return {
    page,
    faults,
    answers,
    async open(view) {
      await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view }).click();
      await page.getByRole('heading', { level: 1, name: view }).waitFor();
      await waitUntilLoaded(page);
    },
    panel: (title) => page.getByRole('region', { name: title }),
    waitForResult: (text) => page.getByRole('region', { name: 'Actions' }).getByText(text).first().waitFor(),
    async download(button) {
      const started = page.waitForEvent('download');
      await page.getByRole('button', { name: button }).click();
      const file = await started;
      const bytes = await readFile(await file.path());
      return { name: file.suggestedFilename(), text: bytes.toString(), bytes };
    },
    [Symbol.asyncDispose]: () => context.close(),
  };
}

export const waitUntilLoaded = (page: Page): Promise<void> =>
  page.locator('.loading').first().waitFor({ state: 'detached' });

const AXE_FILE = join(import.meta.dirname, '../../../node_modules/axe-core/axe.min.js');

/** What axe finds on the page as it is, and whether the page is wider than the window. */
export async function findAccessibilityViolations(page: Page): Promise<string[]> {
  // The content security policy would refuse a script element.
  if (await page.evaluate('globalThis.axe === undefined')) await page.evaluate(await readFile(AXE_FILE, 'utf8'));
  return page.evaluate(`axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => [
    ...violations.flatMap(({ id, nodes }) => nodes.map((node) => id + ': ' + node.html.slice(0, 200) + node.failureSummary)),
    ...(document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways at ' + location.hash] : []),
  ])`);
}
