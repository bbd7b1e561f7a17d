import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { measureSeconds } from './rounds.ts';
import { type CliOptions, runCli } from './sites.ts';

export interface CommandUsage {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly mainThreadSeconds: number;
  readonly peakMegabytes: number;
}

/** On Linux, a child's `maxRSS` starts at the size of its parent, which may hold a whole vault. `VmHWM` is its own. */
const METER = `process.on('exit', () => {
  if (!require('node:worker_threads').isMainThread) return;
  const fs = require('node:fs');
  const usage = { ...process.resourceUsage(), mainThread: process.threadCpuUsage() };
  if (process.platform === 'linux') usage.maxRSS = Number(/VmHWM:\\s+(\\d+)/.exec(fs.readFileSync('/proc/self/status'))[1]);
  fs.writeFileSync(__dirname + '/usage.json', JSON.stringify(usage));
});`;

/** Runs the built CLI. The figures include its threads, but not the programs that it starts. */
export const measureCommand = (cwd: string, argv: readonly string[], options: CliOptions = {}): Promise<CommandUsage> =>
  measureProcess(cwd, (nodeOptions) => runCli(cwd, argv, { ...options, nodeOptions }));

/** `start` runs Node.js with these options, and resolves when it has ended. */
export async function measureProcess(
  cwd: string,
  start: (nodeOptions: readonly string[]) => Promise<unknown>,
): Promise<CommandUsage> {
  const meter = join(cwd, 'meter.cjs');
  writeFileSync(meter, METER);

  const seconds = await measureSeconds(() => start(['--require', meter]));
  const usage: NodeJS.ResourceUsage & { mainThread: NodeJS.CpuUsage } = JSON.parse(
    readFileSync(join(cwd, 'usage.json'), 'utf8'),
  );
  const cpuSeconds = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  const mainThreadSeconds = (usage.mainThread.user + usage.mainThread.system) / 1e6;
  return { seconds, cpuSeconds, mainThreadSeconds, peakMegabytes: (usage.maxRSS * 1024) / 1e6 };
}
