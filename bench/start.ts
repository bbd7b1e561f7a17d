import { spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { PROGRAM } from '#test/support/console/program.ts';
import { buildToyVault, writeToyFolder } from '#test/support/console/toy-vault.ts';
import type { BenchResult } from './result.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(15, 1);
const EMPTY = 'node -e 0';
const FIRST_USE = 'list, without a cache';

/** Times `list`, `status` and `--version`, and the start of `backup`, on a folder with five backups and a short chain, against an empty Node.js process. */
export async function run(): Promise<BenchResult> {
  const toy = await buildToyVault({ backups: 5, chainBackups: 2, members: 0, now: new Date() });
  await using folder = await writeToyFolder(toy);
  const { cwd, args } = folder;
  const commands = {
    [EMPTY]: ['-e', '0'],
    '--version': [PROGRAM, '--version'],
    list: [PROGRAM, 'list', ...args],
    status: [PROGRAM, 'status', ...args],
    // Its help loads the command's code, and touches no node.
    'backup --help': [PROGRAM, 'backup', '--help'],
    'status --help': [PROGRAM, 'status', '--help'],
    [FIRST_USE]: [PROGRAM, 'list', ...args],
  };
  const names = Object.keys(commands) as (keyof typeof commands)[];
  const seconds = await measureInterleaved(ROUNDS, names, (name) => {
    const env = { HOME: name === FIRST_USE ? mkdtempSync(join(cwd, 'home-')) : cwd };
    return measureSeconds(() => {
      const { status, stderr } = spawnSync(process.execPath, commands[name], { cwd, env, encoding: 'utf8' });
      if (status !== 0) throw new Error(`${name} exited with ${status}: ${stderr}`);
    });
  });
  const getMilliseconds = (name: keyof typeof commands) => computeMedian(seconds[name]) * 1000;
  const peer = getMilliseconds(EMPTY);
  for (const name of names.filter((each) => each !== EMPTY)) {
    const milliseconds = getMilliseconds(name);
    console.error(`${name}: ${milliseconds.toFixed(0)} ms, ${(milliseconds / peer).toFixed(1)} times ${EMPTY}`);
  }
  const ours = getMilliseconds('list');
  return { name: 'start', unit: 'ms', ours, ratio: ours / peer, peer: { name: EMPTY, value: peer } };
}
