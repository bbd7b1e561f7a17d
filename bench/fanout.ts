import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import type { BenchResult } from './result.ts';
import { createChainVault } from './support/member-folders.ts';
import { hasProgram } from './support/requirements.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

/** An odd count, so that the median is a measured value. */
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
/** 839 MB of chain files, in two manifests. */
const SHAPE = { files: chooseSize(200, 2), size: chooseSize(4_195_000, 1000), filesAManifest: 100 } as const;
const MEMBERS = ['a', 'b', 'c', 'd', 'e'] as const;
const KINDS = ['ours', 'limit', 'rclone in turn', 'rclone at once'] as const;
type Kind = (typeof KINDS)[number];

/**
 * Times the delivery of 839 MB to five member folders: read once, hashed once, and durable when it is reported.
 * The peer is five runs of Debian's `rclone copy`, after one check of the source against the sealed SHA-256 digests.
 * rclone compares copies by MD5 and does not sync, so times are also shown with a file system sync at the end.
 * Like rclone, our delivery and the limit each run in their own process. Its startup is not counted.
 */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-fanout-'));
  try {
    await createChainVault(join(folder, 'vault'), SHAPE);
    const hasRclone = hasProgram('rclone');
    if (hasRclone)
      await writeFile(
        join(folder, SUMS),
        (await runRclone(['hashsum', 'SHA256', ...CHAIN, join(folder, 'vault')])).text,
      );
    const kinds = KINDS.filter((kind) => hasRclone || !kind.startsWith('rclone'));
    const durable: Partial<Record<Kind, number[]>> = {};
    const busy: Partial<Record<Kind, number[]>> = {};
    const seconds = await measureInterleaved(ROUNDS, kinds, async (kind, round) => {
      const sinks = join(folder, 'sinks');
      const { taken, processors } = await measureFanOut(kind, { folder, sinks, round });
      (busy[kind] ??= []).push(processors);
      (durable[kind] ??= []).push(taken + (await measureSeconds(() => execFileSync('sync', ['-f', folder]))));
      rmSync(sinks, { recursive: true });
      // Flush now, so that the next measurement does not pay for this one's pending writes.
      execFileSync('sync', ['-f', folder]);
      return taken;
    });
    printFigures(kinds, { seconds, durable, busy });
    const ours = computeMedian(seconds.ours);
    const floor = { name: 'one read, five durable writes', value: computeMedian(seconds.limit) };
    const rclone = [seconds['rclone in turn'], seconds['rclone at once']];
    const peer = hasRclone
      ? { name: 'five rclone copies, the better way', value: Math.min(...rclone.map(computeMedian)) }
      : floor;
    if (!hasRclone) console.error('rclone is missing: to compare with it, run `apt-get install rclone`');
    return {
      name: 'fanout',
      unit: 's',
      ours,
      ratio: ours / peer.value,
      peer,
      limit: floor,
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

interface Work {
  readonly folder: string;
  readonly sinks: string;
  readonly round: number;
}

/** Elapsed seconds and CPU seconds. */
interface Measurement {
  readonly taken: number;
  readonly processors: number;
}

/** rclone filters for the vault objects that members receive. */
const CHAIN = ['--include', '/chain/**'];
const SHARED = [...CHAIN, '--include', '/keys/**', '--include', '/format.json'];
const CHILD = join(import.meta.dirname, 'support', 'fan-out-child.ts');
/** File with the sealed digests in `sha256sum` format. Like sealing, writing it is not timed. */
const SUMS = 'sealed.sha256';

async function measureFanOut(kind: Kind, { folder, sinks, round }: Work): Promise<Measurement> {
  await mkdir(sinks);
  const vault = join(folder, 'vault');
  if (kind === 'ours' || kind === 'limit') {
    const names = MEMBERS.map((name) => `bank-${name}-${round}`);
    const { stdout } = await promisify(execFile)(process.execPath, [CHILD, kind, vault, sinks, ...names]);
    return JSON.parse(stdout) as Measurement;
  }
  let processors = 0;
  const taken = await measureSeconds(async () => {
    processors = (await runRclone(['hashsum', 'SHA256', '--checkfile', join(folder, SUMS), ...CHAIN, vault]))
      .processors;
    processors += await copyWithRclone(vault, sinks, kind === 'rclone at once');
  });
  return { taken, processors };
}

async function copyWithRclone(vault: string, sinks: string, isConcurrent: boolean): Promise<number> {
  const limit = pLimit(isConcurrent ? MEMBERS.length : 1);
  const each = MEMBERS.map((member) => limit(() => runRclone(['copy', ...SHARED, vault, join(sinks, member)])));
  return (await Promise.all(each)).reduce((sum, { processors }) => sum + processors, 0);
}

/** Returns rclone's output, and its CPU seconds as reported by the shell's `times`. */
async function runRclone(parameters: readonly string[]): Promise<{ text: string; processors: number }> {
  const flags = ['--config', '/dev/null', '--quiet', ...parameters];
  const script = 'rclone "$@" && times >&2';
  const { stdout: text, stderr } = await promisify(execFile)('sh', ['-c', script, 'sh', ...flags]);
  return { text, processors: parseCpuSeconds(stderr) };
}

/** Sums the last line of the shell's `times`, which covers child processes: `0m1.230000s 0m0.450000s`. */
const parseCpuSeconds = (text: string): number =>
  [...(text.trim().split('\n').at(-1) ?? '').matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + Number(minutes) * 60 + Number(seconds),
    0,
  );

type Figures = Partial<Record<Kind, readonly number[]>>;

function printFigures(
  kinds: readonly Kind[],
  { seconds, durable, busy }: Record<'seconds' | 'durable' | 'busy', Figures>,
): void {
  const text = (values: readonly number[] = []) => values.map((value) => value.toFixed(2)).join(', ');
  for (const kind of kinds) {
    console.log(
      `${kind.padEnd(16)} ${text(seconds[kind])} s; with \`sync -f\` ${text(durable[kind])} s; processors ${text(busy[kind])} s`,
    );
  }
}
