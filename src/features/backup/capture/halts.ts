import { link, mkdir, open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { defineError, getErrorMessage, LedgerholdError } from '../../../core/errors.ts';
import { Instant, NodeName } from '../../../core/names.ts';
import type { Clock } from '../../../core/ports.ts';
import { getErrorCode, translateDiskErrors } from '../../../local/disk-errors.ts';
import { createHolderId, isLocalHolderDead } from '../../../local/holder.ts';
import type { ServicePorts, StoppableService } from '../../../protocols/fetched.ts';

/** Says on this machine's disk that a service is stopped for a capture, so that the next process can start it. */
const HaltNote = z.strictObject({
  format: z.literal('ledgerhold/halt/1'),
  node: NodeName,
  component: z.string(),
  at: Instant,
  /** The process that has stopped it; null if that could not start it again. */
  holder: z.string().nullable(),
});
export type HaltNote = z.infer<typeof HaltNote>;

/** Another process of ours has stopped the service, and may still work with it. */
export const HaltedElsewhere = defineError('HaltedElsewhere', 'external', (node: string, at: string, file: string) => [
  `another run has stopped ${node} at ${at}, and has not started it again yet`,
  `Wait for it. If that was another container, or another machine with this folder: start ${node}, then remove ${file}.`,
]);

/** Our own backup has stopped the node, and nothing could start it again. */
export const LeftStopped = defineError('LeftStopped', 'external', (node: string, at: string, why?: string) => [
  `${node} DOES NOT RUN: a backup stopped it at ${at}, and it does not start again${why === undefined ? '' : `: ${why}`}`,
  'Look at the node’s log and start it by hand, now. The next `backup`, `serve` or `doctor` tries too.',
]);

/** Our own backup has stopped the node, and was killed. */
export const HaltAbandoned = defineError('HaltAbandoned', 'external', (node: string, at: string) => [
  `a backup stopped ${node} at ${at}, and was killed before it had started it again`,
  'Run `ledgerhold doctor` or `ledgerhold backup`, now: either starts it.',
]);

/** In notes: no service was stopped, but users are kept away from the node. */
export const GATE = 'gate';

/** Our own restore keeps users away, and nothing could let them in again. */
export const LeftClosed = defineError('LeftClosed', 'external', (node: string, at: string, why?: string) => [
  `users CANNOT REACH ${node}: a restore closed its gate at ${at}, and it does not open again${why === undefined ? '' : `: ${why}`}`,
  'Run the command of `gate.open` by hand, now. The next `backup`, `serve` or `doctor` tries too.',
]);

const leftAs = ({ component, node, at }: HaltNote, why?: string): LedgerholdError =>
  component === GATE ? new LeftClosed(node, at, why) : new LeftStopped(node, at, why);

export interface HaltPorts {
  /** Of the notes. */
  readonly folder: string;
  readonly clock: Clock;
  /** For starting the service after an interruption: with a signal that does not abort. */
  readonly service: ServicePorts;
}

/** The component that needs the service stopped. */
type HaltOf = Pick<HaltNote, 'node' | 'component'>;

const fileOf = (folder: string, { node, component }: HaltOf): string => join(folder, `${node}-${component}.json`);

/**
 * Does the work while the service is stopped, and starts it again whatever happens. A note on disk outlives this process:
 * `startHalted` does the rest. If the service does not start, rejects with `LeftStopped`, and the note stays.
 */
export async function whileHalted<T>(
  of: HaltOf,
  service: StoppableService,
  ports: HaltPorts,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<{ readonly value: T; readonly milliseconds: number }> {
  signal.throwIfAborted();
  const note = await writeNote(of, ports);
  const since = performance.now();
  const stopped = async () => {
    await service.stop({ ...ports.service, signal });
    signal.throwIfAborted();
    return { value: await work() };
  };
  const result = await stopped().catch((error: unknown) => ({ error }));
  const done = of.component === GATE ? 'the restore itself is done' : 'this run seals no set';
  await startAgain(note, service, ports, 'error' in result ? `before that: ${getErrorMessage(result.error)}` : done);
  if ('error' in result) throw result.error;
  return { value: result.value, milliseconds: performance.now() - since };
}

/** What became of a service that an earlier process had left stopped. */
export interface HaltEnd {
  readonly node: string;
  readonly component: string;
  readonly at: string;
  /** Absent if the service runs. */
  readonly error?: LedgerholdError;
}

/** The config does not say any more how the service starts. */
export const HaltForgotten = defineError('HaltForgotten', 'usage', (node: string, at: string, file: string) => [
  `${node} was stopped for a backup, or its gate closed for a restore, at ${at}, and the config does not say any more how to undo that`,
  `Start ${node} yourself, or open its gate; then remove ${file}.`,
]);

/**
 * Starts the services that processes had stopped before they were killed. Call it first in whatever runs or checks backups.
 * `onStart` is called before each start, which may take minutes.
 */
export async function startHalted(
  ports: HaltPorts,
  serviceOf: (note: HaltNote) => StoppableService | undefined,
  onStart: (note: HaltNote) => void = () => {},
): Promise<HaltEnd[]> {
  const names = await readdir(ports.folder).catch((error: unknown) => {
    if (getErrorCode(error) === 'ENOENT') return [];
    throw error;
  });
  const ends: HaltEnd[] = [];
  for (const name of names.filter((each) => each.endsWith('.json'))) {
    const note = await readNote(join(ports.folder, name));
    if (note === undefined || (note.holder !== null && !isLocalHolderDead(note.holder))) continue;
    const { node, component, at } = note;
    const service = serviceOf(note);
    if (service !== undefined) onStart(note);
    const error =
      service === undefined
        ? new HaltForgotten(node, at, join(ports.folder, name))
        : await startAgain(note, service, ports).then(() => undefined, ourError);
    ends.push({ node, component, at, ...(error !== undefined && { error }) });
  }
  return ends;
}

function ourError(error: unknown): LedgerholdError {
  if (error instanceof LedgerholdError) return error;
  throw error;
}

/**
 * Rejects with `LeftStopped` if the service does not start. Then the note stays, and any process may try again. `after`: what
 * the caller will not learn otherwise.
 */
async function startAgain(
  note: HaltNote,
  service: StoppableService,
  { folder, service: ports }: HaltPorts,
  after?: string,
): Promise<void> {
  const file = fileOf(folder, note);
  try {
    await service.start(ports);
  } catch (error) {
    await writeDurably(`${file}.${process.pid}`, noteText({ ...note, holder: null }));
    await rename(`${file}.${process.pid}`, file);
    throw leftAs(note, [ourError(error).message, after].filter((part) => part !== undefined).join('; '));
  }
  await rm(file, { force: true });
}

/** Undefined if it is gone, or is no note. */
async function readNote(file: string): Promise<HaltNote | undefined> {
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    if (getErrorCode(error) === 'ENOENT') return '';
    throw error;
  });
  return text === '' ? undefined : HaltNote.parse(JSON.parse(text));
}

const noteText = (note: HaltNote): string => `${JSON.stringify(note)}\n`;

/** Durable before the service stops. Rejects with `HaltedElsewhere` or `LeftStopped` if there is a note already. */
async function writeNote(of: HaltOf, { folder, clock }: HaltPorts): Promise<HaltNote> {
  const file = fileOf(folder, of);
  const at = Instant.parse(clock.now().toISOString());
  const note: HaltNote = {
    format: 'ledgerhold/halt/1',
    node: of.node,
    component: of.component,
    at,
    holder: createHolderId(),
  };
  const unfinished = `${file}.${process.pid}`;
  await translateDiskErrors(folder, mkdir(folder, { recursive: true }));
  try {
    await translateDiskErrors(folder, writeDurably(unfinished, noteText(note)));
    // Unlike a renaming, a link never replaces another run's note.
    await link(unfinished, file).catch(async (error: unknown) => {
      if (getErrorCode(error) !== 'EEXIST') throw error;
      const other = await readNote(file);
      throw other?.holder === null ? leftAs(other) : new HaltedElsewhere(of.node, other?.at ?? 'an unknown time', file);
    });
    await translateDiskErrors(folder, syncFolder(folder));
  } finally {
    await rm(unfinished, { force: true });
  }
  return note;
}

async function writeDurably(path: string, text: string): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
