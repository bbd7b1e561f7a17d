import { link, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { defineError, getErrorCode, getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { Instant, NodeName, toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { syncFolder, writeFileAtomically } from '#io/system/replace-file.ts';
import { createLeaseHolderId, isHolderVisible, isLocalHolderDead } from '#local/holder.ts';
import { matchOwnerOfParent, writeInStateFolder } from '#local/state/state-folder.ts';
import type { ServicePorts, StoppableService } from '#protocols/contracts/fetched.ts';

/** A file that records that a service is stopped for a capture, so that a later process can restart the service. */
const HaltNote = z.strictObject({
  format: z.literal('ledgerhold/halt/1'),
  node: NodeName,
  component: z.string(),
  at: Instant,
  /** The process that stopped the service; null if it failed to restart the service. */
  holder: z.string().nullable(),
});
export type HaltNote = z.infer<typeof HaltNote>;

/** Another Ledgerhold process has stopped the service, and may still be capturing it. */
export const HaltedElsewhere = defineError('HaltedElsewhere', 'external', (node: string, at: string, file: string) => [
  `another run has stopped ${node} at ${at}, and has not started it again yet`,
  `Wait for it. If its process is gone, \`serve\` and \`doctor\` start ${node} once ${file} is a minute old.`,
]);

/** A backup stopped the node, and restarting it failed. */
export const LeftStopped = defineError('LeftStopped', 'external', (node: string, at: string, why?: string) => [
  `${node} DOES NOT RUN: a backup stopped it at ${at}, and it does not start again${why === undefined ? '' : `: ${why}`}`,
  'Check the node’s log and start it by hand, now. The next `backup`, `serve` or `doctor` tries too.',
]);

/** A backup stopped the node, and was killed before it could restart the node. */
export const HaltAbandoned = defineError('HaltAbandoned', 'external', (node: string, at: string) => [
  `a backup stopped ${node} at ${at}, and was killed before it had started it again`,
  'Run `ledgerhold doctor` or `ledgerhold backup`, now: either starts it.',
]);

/** The component name in a halt note when a restore blocks users' access to the node, without stopping a service. */
export const GATE = 'gate';

/** A restore blocked users' access to the node, and reopening it failed. */
export const LeftClosed = defineError('LeftClosed', 'external', (node: string, at: string, why?: string) => [
  `users CANNOT REACH ${node}: a restore closed its gate at ${at}, and it does not open again${why === undefined ? '' : `: ${why}`}`,
  'Run the command of `gate.open` by hand, now. The next `backup`, `serve` or `doctor` tries too.',
]);

const createHaltError = ({ component, node, at }: HaltNote, why?: string): LedgerholdError =>
  component === GATE ? new LeftClosed(node, at, why) : new LeftStopped(node, at, why);

export interface HaltPorts {
  /** The folder of the halt notes. */
  readonly folder: string;
  /** Where other processes may have left notes. */
  readonly otherFolders?: readonly string[];
  readonly clock: Clock;
  /** These ports have a signal that never aborts, so that the service is restarted even after an interruption. */
  readonly service: ServicePorts;
}

/** The component that needs the service stopped. */
type HaltTarget = Pick<HaltNote, 'node' | 'component'>;

const getHaltNotePath = (folder: string, { node, component }: HaltTarget): string =>
  join(folder, `${node}-${component}.json`);

/** The process that has stopped a service touches its note, which shows its end to another pod or machine. */
const TOUCH_MS = 5_000;
const MAX_SILENCE_MS = 60_000;

/** Whether the process that wrote a note has ended. */
export async function isHolderGone(holder: string, file: string): Promise<boolean> {
  if (isLocalHolderDead(holder)) return true;
  if (isHolderVisible(holder)) return false;
  const touched = await stat(file).catch(ignoreMissingFile);
  return touched !== undefined && Math.abs(Date.now() - touched.mtimeMs) > MAX_SILENCE_MS;
}

/**
 * Runs `work` while the service is stopped, and always restarts the service. If this process is killed, a note on disk
 * lets `restartAbandonedServices` restart it. If the restart fails, rejects with `LeftStopped` and keeps the note.
 */
export async function withServiceStopped<T>(
  target: HaltTarget,
  service: StoppableService,
  ports: HaltPorts,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<{ readonly value: T; readonly milliseconds: number }> {
  signal.throwIfAborted();
  const note = await createHaltNoteExclusively(target, ports);
  const since = performance.now();
  const touch = () => utimes(getHaltNotePath(ports.folder, target), new Date(), new Date()).catch(() => {});
  const heartbeat = setInterval(() => void touch(), TOUCH_MS);
  const workWhileStopped = async () => {
    await service.stop({ ...ports.service, signal });
    signal.throwIfAborted();
    return { value: await work() };
  };
  const result = await workWhileStopped().catch((error: unknown) => ({ error }));
  const done = target.component === GATE ? 'the restore itself is done' : 'this run stores no backup';
  await restartHaltedService(
    note,
    service,
    ports,
    'error' in result ? `before that: ${getErrorMessage(result.error)}` : done,
  ).finally(() => clearInterval(heartbeat));
  if ('error' in result) throw result.error;
  return { value: result.value, milliseconds: performance.now() - since };
}

/** The result of restarting a service that an earlier process left stopped. */
export interface RestartResult extends Pick<HaltNote, 'node' | 'component' | 'at'> {
  /** Absent if the service runs. */
  readonly error?: LedgerholdError;
}

/** A service is still stopped, but the command that starts it was removed from the config. */
export const HaltForgotten = defineError('HaltForgotten', 'usage', (node: string, at: string, file: string) => [
  `${node} was stopped for a backup, or its gate closed for a restore, at ${at}, and the config no longer says how to undo that`,
  `Start ${node} yourself, or open its gate; then remove ${file}.`,
]);

/**
 * Restarts the services that killed processes left stopped. Call it before running or checking backups. `onStart` is
 * called before each start, which may take minutes.
 */
export async function restartAbandonedServices(
  ports: HaltPorts,
  findService: (note: HaltNote) => StoppableService | undefined,
  onStart: (note: HaltNote) => void = () => {},
): Promise<RestartResult[]> {
  const results: RestartResult[] = [];
  for (const { file } of await readHaltNotes(ports)) {
    // Read again, because starting the service before may have taken minutes.
    const note = await readHaltNote(file);
    if (note === undefined || (note.holder !== null && !(await isHolderGone(note.holder, file)))) continue;
    const { node, component, at } = note;
    const service = findService(note);
    if (service !== undefined) onStart(note);
    const error =
      service === undefined
        ? new HaltForgotten(node, at, file)
        : await restartHaltedService(note, service, { ...ports, folder: dirname(file) }).then(
            () => undefined,
            requireLedgerholdError,
          );
    results.push({ node, component, at, ...(error !== undefined && { error }) });
  }
  return results;
}

function requireLedgerholdError(error: unknown): LedgerholdError {
  if (error instanceof LedgerholdError) return error;
  throw error;
}

/**
 * Starts the service and removes its note. If the start fails, rejects with `LeftStopped` and keeps the note, so that
 * any process may retry. `detail` is added to that message, for what the error would otherwise hide.
 */
async function restartHaltedService(
  note: HaltNote,
  service: StoppableService,
  { folder, service: ports }: HaltPorts,
  detail?: string,
): Promise<void> {
  const file = getHaltNotePath(folder, note);
  try {
    await service.start(ports);
  } catch (error) {
    // The node that does not run matters more than a note that cannot be updated.
    await writeFileAtomically(file, serializeNote({ ...note, holder: null }), { shared: true })
      .then(() => matchOwnerOfParent(file))
      .catch(() => {});
    throw createHaltError(
      note,
      [requireLedgerholdError(error).message, detail].filter((part) => part !== undefined).join('; '),
    );
  }
  await writeInStateFolder(folder, () => rm(file, { force: true }));
}

/** The notes in all folders that this user may read. */
export async function readHaltNotes({
  folder,
  otherFolders = [],
}: Pick<HaltPorts, 'folder' | 'otherFolders'>): Promise<{ readonly note: HaltNote; readonly file: string }[]> {
  const notes: { note: HaltNote; file: string }[] = [];
  for (const each of [folder, ...otherFolders]) {
    const names = await readdir(each).catch((error: unknown) => {
      if (['ENOENT', 'ENOTDIR', 'EACCES'].includes(getErrorCode(error) ?? '')) return [];
      throw error;
    });
    for (const file of names.filter((name) => name.endsWith('.json')).map((name) => join(each, name))) {
      const note = await readHaltNote(file);
      if (note !== undefined) notes.push({ note, file });
    }
  }
  return notes;
}

/** Reads the file that records a stopped service. Undefined if the file is missing or empty. */
async function readHaltNote(file: string): Promise<HaltNote | undefined> {
  const text = await readFile(file, 'utf8').catch(ignoreMissingFile);
  return text ? HaltNote.parse(JSON.parse(text)) : undefined;
}

const serializeNote = (note: HaltNote): string => `${JSON.stringify(note)}\n`;

/**
 * Writes the note durably, so that it survives a crash after the service stops. Rejects with `HaltedElsewhere` or
 * `LeftStopped` if a note exists already.
 */
async function createHaltNoteExclusively(
  target: HaltTarget,
  { folder, otherFolders = [], clock }: HaltPorts,
): Promise<HaltNote> {
  const createTakenError = (other: HaltNote | undefined, path: string) =>
    other?.holder === null
      ? createHaltError(other)
      : new HaltedElsewhere(target.node, other?.at ?? 'an unknown time', path);
  for (const { note, file } of await readHaltNotes({ folder, otherFolders })) {
    if (note.node === target.node && note.component === target.component) throw createTakenError(note, file);
  }
  const file = getHaltNotePath(folder, target);
  const at = toInstant(clock.now());
  const note: HaltNote = {
    format: 'ledgerhold/halt/1',
    node: target.node,
    component: target.component,
    at,
    holder: createLeaseHolderId(),
  };
  const unfinished = `${file}.${process.pid}`;
  await writeInStateFolder(folder, async () => {
    try {
      await writeFile(unfinished, serializeNote(note), { mode: 0o600, flush: true });
      await matchOwnerOfParent(unfinished);
      // Unlike a rename, a link never replaces another run's note.
      await link(unfinished, file).catch(async (error: unknown) => {
        throw getErrorCode(error) === 'EEXIST' ? createTakenError(await readHaltNote(file), file) : error;
      });
      await syncFolder(folder);
    } finally {
      await rm(unfinished, { force: true });
    }
  });
  return note;
}
