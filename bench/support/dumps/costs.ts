import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { computeMedian, measureInterleaved } from '../rounds.ts';
import { chooseSize } from '../size.ts';

/** An odd count, so that the median is a measured value. */
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
/** Another built checkout, such as the previous release's, to measure beside this one. */
export const BASELINE: string | undefined = process.env['BASELINE'];

/** `SKIP=text,extras` leaves out the variants with these names. */
export const isSkipped = (name: string): boolean => process.env['SKIP']?.split(',').includes(name) === true;

const COLUMNS = {
  seconds: 'seconds',
  serverCpuSeconds: 'server CPU',
  clientCpuSeconds: 'client CPU',
  mainThreadSeconds: 'main thread',
  peakMegabytes: 'peak MB',
  readers: 'readers',
} as const;

type Column = keyof typeof COLUMNS;
/** The client's CPU time includes the programs that it starts, and its memory does not. */
export type Costs = Readonly<Partial<Record<Column, number>>>;
export type Variants = Record<string, () => Promise<Costs>>;

const mapColumns = (getValue: (column: Column) => number): Costs =>
  Object.fromEntries(Object.keys(COLUMNS).map((column) => [column, getValue(column as Column)]));

/** Adds the time and, on Linux, the CPU seconds to the figures that `work` reports. */
export async function measureCosts(server: ThrowawayPostgres, work: () => Promise<Costs | void>): Promise<Costs> {
  const readClientSeconds = (): number => readProcess('self')?.endedChildrenSeconds ?? Number.NaN;
  const before = { server: readServerSeconds(server), client: readClientSeconds(), time: performance.now() };

  const reported = await work();

  return {
    seconds: (performance.now() - before.time) / 1000,
    serverCpuSeconds: readServerSeconds(server) - before.server,
    clientCpuSeconds: readClientSeconds() - before.client,
    ...reported,
  };
}

/** Runs the variants in alternating order. Prints their medians, and the ratios of those pairs that have run. */
export async function compareVariants(
  variants: Variants,
  pairs: readonly (readonly [ours: string, other: string])[],
): Promise<ReadonlyMap<string, Costs>> {
  const names = Object.keys(variants).filter((name) => !isSkipped(name));
  const runs = await measureInterleaved(ROUNDS, names, async (name) => variants[name]?.());
  const medians = new Map<string, Costs>();

  printCells('', Object.values(COLUMNS));
  for (const [name, all] of Object.entries(runs)) {
    const median = mapColumns((column) => computeMedian(all.flatMap((costs) => costs?.[column] ?? [])));
    medians.set(name, median);
    printCosts(name, median);
  }

  for (const [ours, other] of pairs) {
    if (!medians.has(ours) || !medians.has(other)) continue;
    const ratios = mapColumns((column) => Number(medians.get(ours)?.[column]) / Number(medians.get(other)?.[column]));
    printCosts(`${ours} / ${other}`, ratios);
  }
  return medians;
}

function printCosts(name: string, costs: Costs): void {
  const cells = Object.values(costs).map((value) => (Number.isNaN(value) ? '' : value.toFixed(value < 100 ? 2 : 0)));
  printCells(name, cells);
}

const printCells = (name: string, cells: readonly string[]): void =>
  console.error(name.padEnd(28) + cells.map((cell) => cell.padStart(13)).join(''));

interface ProcessTimes {
  readonly pid: string;
  readonly parent: string | undefined;
  readonly ownSeconds: number;
  readonly endedChildrenSeconds: number;
}

/** Undefined if the process has ended. Source: proc_pid_stat(5), whose times are in hundredths of a second. */
function readProcess(pid: string): ProcessTimes | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
      .replace(/^.*\) /s, '')
      .split(' ');
    const sumPair = (at: number): number => (Number(fields[at]) + Number(fields[at + 1])) / 100;
    return { pid, parent: fields[1], ownSeconds: sumPair(11), endedChildrenSeconds: sumPair(13) };
  } catch {
    return undefined;
  }
}

function readServerSeconds(server: ThrowawayPostgres): number {
  if (process.platform !== 'linux') return Number.NaN;

  const [postmaster = ''] = readFileSync(join(server.socketDir, 'data/postmaster.pid'), 'utf8').split('\n');
  const ended = readProcess(postmaster)?.endedChildrenSeconds;
  const running = readdirSync('/proc')
    .flatMap((pid) => readProcess(pid) ?? [])
    .filter(({ pid, parent }) => pid === postmaster || parent === postmaster);

  // A backend that has ended meanwhile would be in neither sum.
  if (readProcess(postmaster)?.endedChildrenSeconds !== ended) return readServerSeconds(server);
  return running.reduce((sum, { ownSeconds }) => sum + ownSeconds, Number(ended));
}
