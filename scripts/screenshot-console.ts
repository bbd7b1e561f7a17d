import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CliContext, DEFAULT_CONFIG } from '#cli/command.ts';
import { runPastDays } from '#cli/demo/history.ts';
import { DEMO_FILES, DEMO_FOLDER, type DemoSetup, startDemo } from '#cli/demo/setup.ts';
import { createScreen } from '#cli/render/screen.ts';
import { RESTORE_TESTS_LINE } from '#config/restore/restore-tests.ts';
import { launchChromium, openConsolePage } from '#test/support/console/browser.ts';
import { PROGRAM, startConsoleProgram } from '#test/support/console/program.ts';

// Makes the README's pictures. The demo's toy nodes keep running under `serve`, so the console shows a healthy network.
// Needs `npm run build`, PostgreSQL, geth on PATH, and Chromium.
const IMAGES = join(import.meta.dirname, '../docs/images');

const VIEWPORT = { width: 1480, height: 560 };

const MEMBERS_AREA = { x: 0, y: 0, width: VIEWPORT.width, height: 380 };

const TODAYS_HEIGHT = 100;

/** Where commands for the demo's config run. */
interface Site {
  readonly cwd: string;
  readonly env: CliContext['env'];
}

function createCliContext(cwd: string): CliContext {
  const flags = { config: DEFAULT_CONFIG, json: false, quiet: true };
  const screen = createScreen(process, flags);
  const clock = { now: () => new Date() };

  return { ...screen, flags, cwd, env: process.env, clock, signal: new AbortController().signal, setLogFormat() {} };
}

const startCommand = (args: readonly string[], site: Site) =>
  spawn(process.execPath, [PROGRAM, ...args], { ...site, stdio: 'inherit' });

async function runCommand(args: readonly string[], site: Site): Promise<void> {
  const [exitCode] = await once(startCommand(args, site), 'close');
  if (exitCode !== 0) throw new Error(`ledgerhold ${args.join(' ')} exited with ${exitCode}`);
}

/** Takes a week of backups, and collects the evidence that the console asks for. */
async function prepareVault(setup: DemoSetup, site: Site): Promise<void> {
  await runPastDays(setup);
  // Without new blocks, the chain would count as halted.
  await setup.chain?.grow(TODAYS_HEIGHT);

  const settings = `secondVault: { folder: ./second-vault }\n${RESTORE_TESTS_LINE}\n`;
  await appendFile(join(setup.cli.cwd, DEMO_FILES.config), settings);

  await runCommand(['serve', '--once'], site);
  await runCommand(['verify', '--all', '--deep', '--identity', 'identity.txt'], site);
}

async function takeScreenshots(site: Site): Promise<void> {
  await using program = await startConsoleProgram(['--allow-actions'], site);
  await using browser = await launchChromium();
  const view = await openConsolePage(browser, program, { viewport: VIEWPORT, deviceScaleFactor: 1.5 });

  await view.page.locator('.summary.ok').waitFor();
  await view.page
    .getByRole('img', { name: /^Backups on/ })
    .last()
    .waitFor();
  await view.page.screenshot({ path: join(IMAGES, 'console.png') });

  await view.open('Members');
  await view.page.screenshot({ path: join(IMAGES, 'console-members.png'), clip: MEMBERS_AREA });
}

const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-picture-'));
await using cleanup = new AsyncDisposableStack();
cleanup.defer(() => rm(folder, { recursive: true }));

// As root, PostgreSQL runs as another user.
await chmod(folder, 0o755);
const setup = cleanup.adopt(await startDemo(createCliContext(folder), false), (started) => started.stop());
const site = { cwd: join(folder, DEMO_FOLDER), env: setup.cli.env };
await prepareVault(setup, site);

cleanup.adopt(startCommand(['serve'], site), async (scheduler) => {
  scheduler.kill('SIGINT');
  await once(scheduler, 'close');
});
await takeScreenshots(site);
