import { spawnSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { launchChromium } from '#test/support/console/browser.ts';
import { PROGRAM, startConsoleProgram } from '#test/support/console/program.ts';
import { countViewersRequests } from '#test/support/console/service.ts';
import { buildToyVault, writeToyFolder } from '#test/support/console/toy-vault.ts';
import { listTimesUpTo, writeToyBackups } from '#test/support/growth/long-histories.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const SIZE = { backups: chooseSize(10_000, 10), chainBackups: chooseSize(120, 3), members: chooseSize(50, 2) };
/** A week of backups, four a day, for each node. */
const MANY = { nodes: chooseSize(50, 2), backups: chooseSize(28, 2) };
const MANY_NODES_CPU_SECONDS = 3;
const FIRST_VIEW_MS = 1000;
const OTHER_VIEW_MS = 100;

/** What each view shows once it has its data. */
const VIEWS = {
  backups: 'Backups of validator-1',
  chain: 'Blocks 0 to',
  members: `${SIZE.members} members`,
  recovery: 'To restore',
};

/**
 * Times the built console in Chromium on a folder: from opening the link of a new process to the Overview, and from a
 * click to each other view. Also counts the requests that polling would make in a bucket.
 */
export async function run(): Promise<BenchResult> {
  const now = new Date();
  const toy = await buildToyVault({ ...SIZE, now });
  const one = await countViewersRequests(toy, now, 1);
  const twenty = await countViewersRequests(toy, now, 20);
  console.log(`requests in two minutes: ${one} for one viewer, ${twenty} for twenty`);
  await using folder = await writeToyFolder(toy);
  await using browser = await launchChromium();
  const page = await browser.newPage();
  await using program = await startConsoleProgram(folder.args, folder);
  await page.goto(await program.takeLink(), { waitUntil: 'commit' });
  const first = await measureUntilShown(page, 'nodes restorable');
  // A person reads the Overview first.
  await page.waitForTimeout(2000);
  const others: number[] = [];
  for (const [view, text] of Object.entries(VIEWS)) {
    others.push(await measureUntilShown(page, text, view));
    console.log(`${view}: ${others.at(-1)?.toFixed(0)} ms`);
  }
  await reportManyNodes(await browser.newPage());
  const slowest = Math.max(...others);
  return {
    name: 'console',
    unit: 'ms',
    ours: first,
    peer: { name: `the slowest other view (goal: ${OTHER_VIEW_MS} ms)`, value: slowest },
    ratio: first / slowest,
    limit: { name: 'goal for the first view', value: FIRST_VIEW_MS },
  };
}

/** Has a process write its processor time, with that of its threads, to `cpu` in its folder when it exits. */
const CPU_HOOK = `process.on('exit', () => process.getBuiltinModule('fs').writeFileSync('cpu', JSON.stringify(process.cpuUsage())))`;

/** Prints the CPU seconds of `status`, and those of the console up to its first verdict. */
async function reportManyNodes(page: Page): Promise<void> {
  const now = new Date();
  const toy = await buildToyVault({ backups: MANY.backups, chainBackups: 2, members: 0, now });
  for (let n = 2; n < MANY.nodes; n += 1)
    await writeToyBackups({ ...toy, node: `validator-${n}` }, listTimesUpTo(now, MANY.backups, 6));
  await using folder = await writeToyFolder(toy);
  const { cwd, args } = folder;
  const env = { ...process.env, NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(CPU_HOOK)}` };
  const report = async (name: string) => {
    const { user, system } = JSON.parse(await readFile(join(cwd, 'cpu'), 'utf8')) as NodeJS.CpuUsage;
    const seconds = ((user + system) / 1e6).toFixed(1);
    console.log(`${name} for ${MANY.nodes} nodes: ${seconds} CPU seconds (limit: ${MANY_NODES_CPU_SECONDS})`);
  };
  const status = spawnSync(process.execPath, [PROGRAM, 'status', ...args], { cwd, env, encoding: 'utf8' });
  if (!status.stdout.includes('validator-1')) throw new Error(`status has failed: ${status.stderr}`);
  await report('status');
  await using program = await startConsoleProgram(args, { cwd, env });
  // The page asks for the strip of 30 days after it has shown the verdict.
  await page.route('**/api/views/days*', (route) => route.abort());
  await page.goto(await program.takeLink(), { waitUntil: 'commit' });
  await measureUntilShown(page, 'nodes restorable');
  await program.stop();
  await report('the first verdict');
}

/** By the page's own clock, up to the first frame with the text. Counts from the page's start unless it opens `view`. */
const measureUntilShown = (page: Page, text: string, view?: string): Promise<number> =>
  page.evaluate(`new Promise((resolve) => {
    const start = ${view === undefined ? 0 : `(location.hash = '#/${view}', performance.now())`};
    const check = () => document.body?.textContent.includes('${text}')
      ? setTimeout(() => resolve(performance.now() - start))
      : requestAnimationFrame(check);
    requestAnimationFrame(check);
  })`);
