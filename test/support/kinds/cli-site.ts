import { readFile, rename, writeFile } from 'node:fs/promises';
import * as z from 'zod';
import { Assessment } from '#core/checks/findings.ts';
import { parseSetSeq } from '#core/names.ts';
import { PruneJson } from '#features/prune/prune.ts';
import type { KindSite, Sabotage } from '../../conformance/behaves-like-a-backup-kind.ts';
import { type CliOptions, runCli } from '../cli/cli.ts';

/** Asks the suite's questions on the command line. The participant's address is in `PARTICIPANT`. */
export function askByCli(options: CliOptions, emptyUrl: string): Omit<KindSite, 'takeBackups' | 'faults' | 'cutOff'> {
  const ask = async (...args: string[]) => (await runCli([...args, '--json'], options)).json();
  let plans = 0;
  return {
    readBack: () => ask('verify', '--all'),
    readRecovery: async () => Assessment.optional().parse((await ask('status'))['assessment'])?.recovery[0],
    plan: async () => {
      plans += 1;
      const file = `${options.cwd}/plan-${plans}.json`;
      const { exit, stderr } = await runCli(['restore', 'plan', '--to', '2100-01-01', '--out', file], options);
      if (exit !== 0) throw new Error(stderr);
      return [z.object({ seq: z.int() }).parse(JSON.parse(await readFile(file, 'utf8'))).seq];
    },
    listExpiring: async () => {
      const { nodes = [] } = PruneJson.partial().parse(await ask('prune', '--dry-run'));
      return nodes.flatMap(({ expired }) => expired.map(parseSetSeq));
    },
    backUpEmptySource: () =>
      runCli(['backup', '--slot', 'empty'], { ...options, env: { ...options.env, PARTICIPANT: emptyUrl } }),
  };
}

export async function moveAway(path: string): ReturnType<Sabotage> {
  await rename(path, `${path}.away`);
  return () => rename(`${path}.away`, path);
}

/** Changes bytes in the middle of a file, and keeps its size. */
export async function changeBytes(path: string): ReturnType<Sabotage> {
  const bytes = await readFile(path);
  await writeFile(
    path,
    bytes.map((byte, n) => (Math.abs(n - bytes.length / 2) < 8 ? ~byte : byte)),
  );
  return () => writeFile(path, bytes);
}
