import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import * as z from 'zod';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getReportPolicy } from '#config/reports/report-policy.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { getInitialChainSettings, getIntervalSeconds } from '#config/sets/every.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { getErrorMessage } from '#core/errors.ts';
import { loadConfig } from '#features/shared/config.ts';
import { memoize } from '#io/async/memoize.ts';
import { startConsoleProgram } from '#test/support/console/program.ts';
import { measureProcess } from '../measure-command.ts';
import { runCli } from '../sites.ts';
import type { FunctionJob } from './function-child.ts';
import type { Row } from './rows.ts';
import type { Site } from './site.ts';
import { KEPT } from './vaults.ts';

export interface Cost {
  readonly requests: number;
  /** Those of the requests that S3 bills as listings. */
  readonly listings: number;
  readonly cpuSeconds: number;
  readonly peakMegabytes: number;
}

/** Starts a process with these options of Node.js, and rejects unless it does its work. */
type Start = (nodeOptions: readonly string[]) => Promise<void>;

export async function measureRow(site: Site, row: Row): Promise<Cost> {
  const { root, s3 } = site.bench;
  const cwd = site.reset();
  // An installed program has its compiled code in a cache, which all rows share.
  const env = { ...site.env, HOME: root, XDG_CACHE_HOME: root, XDG_STATE_HOME: cwd };
  const start = await prepareRow(site, row, cwd, env);

  mkdirSync(join(cwd, 'member'));
  for (const line of row.through === 'command' ? (row.after ?? []) : []) await runCli(cwd, line.split(' '), { env });
  Object.assign(s3.counter, { requests: 0, listings: 0 });
  const { cpuSeconds, peakMegabytes } = await measureProcess(cwd, start);
  return { requests: s3.counter.requests, listings: s3.counter.listings, cpuSeconds, peakMegabytes };
}

async function prepareRow(site: Site, row: Row, cwd: string, env: Record<string, string>): Promise<Start> {
  if (row.through === 'console')
    return (nodeOptions) => readRoute(row.route, cwd, { ...env, NODE_OPTIONS: nodeOptions.join(' ') });

  if (row.through === 'function') {
    const argv = [await bundleFunctions(site.bench.root), JSON.stringify(await describeJob(site, row.name, cwd))];
    return async (nodeOptions) =>
      void (await promisify(execFile)(process.execPath, [...nodeOptions, ...argv], { cwd }));
  }

  return async (nodeOptions) => {
    const running = runCli(cwd, row.line.split(' '), { env, nodeOptions });
    // The error of a command that fails has its output.
    const output = await (row.shows === undefined ? running : running.catch(getErrorMessage));
    if (row.shows?.test(output) === false) throw new Error(`${row.line} has not done its work:\n${output}`);
  };
}

async function readRoute(route: string, cwd: string, env: Record<string, string>): Promise<void> {
  await using program = await startConsoleProgram([], { cwd, env });
  const request = async (path: string, options: RequestInit): Promise<unknown> => {
    const response = await fetch(`${program.url}/api/${path}`, options);
    if (!response.ok) throw new Error(`${path} has failed: ${await response.text()}`);
    return response.json();
  };

  const code = (await program.takeLink()).split('#code=')[1];
  const signIn = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ code }) };
  const { token } = z.object({ token: z.string() }).parse(await request('session', signIn));
  // A console reads its Overview when it starts, so each row waits for all of that work.
  for (const path of new Set(['views/overview', route]))
    await request(path, { headers: { authorization: `Bearer ${token}` } });
}

/** A deployed function is a bundle too, so it spends no time on TypeScript. */
const bundleFunctions = memoize(async (root: string): Promise<string> => {
  const outfile = join(root, 'functions.mjs');
  await build({
    entryPoints: [join(import.meta.dirname, 'function-child.ts')],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    mainFields: ['module', 'main'],
    banner: {
      js: `const require = process.getBuiltinModule('module').createRequire(${JSON.stringify(import.meta.url)});`,
    },
  });
  return outfile;
});

async function describeJob({ address }: Site, name: string, cwd: string): Promise<FunctionJob> {
  const { config } = await loadConfig('ledgerhold.yaml', { cwd, env: process.env });
  const { timeZone } = config;
  const chains = config.nodes.filter(isChainNode).map((node) => {
    const schedule = { everySeconds: getIntervalSeconds(node), timeZone, chain: getInitialChainSettings(node) };
    return WatchedNode.parse({ node: node.name, ...schedule, components: ['history'], credentials: [] });
  });
  const watched = [...toEnabledWatchedNodes(getBackupNodes(config), getCaptureSources(config), timeZone), ...chains];
  const keep = config.retention === undefined ? {} : { keepLast: KEPT };
  return { name, address, policy: getReportPolicy(config), watched, keep };
}
