import * as z from 'zod';
import { STALE_SECONDS } from '#core/evidence/queries.ts';
import { VaultRole } from '#core/evidence/record.ts';
import { Instant, Sha256, toInstant } from '#core/names.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import type { VaultPorts } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { CitedObject } from '../files/cited-objects.ts';
import type { EvidenceWriter } from '../records/evidence.ts';
import { openTaskState, type TaskState } from '../records/task-state.ts';

/** The read of a larger backup stores its position after this many bytes, so that the next run continues there. */
export const BYTES_PER_CHECKPOINT = 10e9;

const ReadCheckpoint = z.strictObject({
  role: VaultRole,
  seq: z.int().min(1),
  /** The digest of the list of files, and how many of them were whole. */
  files: Sha256,
  done: z.int().min(0),
  /** The next file: its modification time, the bytes that were read, and the state of SHA-256 after them in Base64. */
  part: z.strictObject({ modifiedMs: z.int(), offset: z.int().min(1), hash: z.string() }).optional(),
  at: Instant,
});
type ReadCheckpoint = z.infer<typeof ReadCheckpoint>;
type Part = NonNullable<ReadCheckpoint['part']>;

/** Null while no backup of the node is partly read. */
export type ProgressLog = TaskState<ReadCheckpoint | null>;

export const openProgressLog = (writer: Omit<EvidenceWriter, 'by'>, node: string): ProgressLog =>
  openTaskState({ vault: writer.vault, name: `${node}.read-back`, keys: writer }, ReadCheckpoint.nullable(), null);

/** Ignores a checkpoint that is so old that the bytes before it are due again. */
export async function readCheckpoint(progress: ProgressLog, now: Date): Promise<ReadCheckpoint | undefined> {
  const checkpoint = await progress.read();
  return checkpoint !== null && getAgeSeconds(checkpoint.at, now) <= STALE_SECONDS.read ? checkpoint : undefined;
}

export interface LargeRead extends VaultPorts, Pick<ReadCheckpoint, 'role' | 'seq'> {
  readonly progress: ProgressLog;
  readonly signal: AbortSignal;
  /** The most that this run may read. */
  readonly maxBytes: number;
  /** Hashes a whole file at once. Undefined: the file is missing. */
  readonly hashFile: (file: CitedObject) => Promise<string | undefined>;
  /** Gets the bytes that were read here, and not by `hashFile`. */
  readonly countBytes: (bytes: number) => void;
}

/**
 * Reads a backup's files in order, from the last checkpoint on. Resolves to the digests of all files up to the first
 * damaged one, or to undefined if the next run must continue.
 */
export async function hashLargeBackup(read: LargeRead, files: readonly CitedObject[]) {
  const { role, seq, progress, clock, maxBytes } = read;
  const list = sha256(Buffer.from(files.map((file) => file.sha256).join()));
  const last = await readCheckpoint(progress, clock.now());
  let { done, part } = last?.role === role && last.files === list ? last : { done: 0, part: undefined };
  const digests = new Map<string, string | undefined>(files.slice(0, done).map((file) => [file.key, file.sha256]));
  let bytes = 0;
  let savedBytes = 0;
  for (let file = files[done]; file !== undefined; file = files[done]) {
    const step = await hashNextPart(read, file, part, Math.min(BYTES_PER_CHECKPOINT, maxBytes - bytes));
    bytes += step.bytes;
    part = step.part;
    if (part === undefined) {
      digests.set(file.key, step.digest);
      done += 1;
      if (step.digest !== file.sha256 || done === files.length) break;
    }
    if (bytes < maxBytes && bytes - savedBytes < BYTES_PER_CHECKPOINT) continue;
    await progress.update(() => ({ role, seq, files: list, done, ...(part && { part }), at: toInstant(clock.now()) }));
    savedBytes = bytes;
    if (bytes >= maxBytes) return undefined;
  }
  await progress.update(() => null);
  return digests;
}

/** Reads at most `limit` more bytes of a file. With `part` in the result, the file has more. */
async function hashNextPart(
  { vault, signal, hashFile, countBytes }: LargeRead,
  file: CitedObject,
  before: Part | undefined,
  limit: number,
): Promise<{ readonly bytes: number; readonly part?: Part; readonly digest?: string | undefined }> {
  const { key, size = 0 } = file;
  if (before === undefined && size <= limit) return { bytes: size, digest: await hashFile(file) };
  const stored = await vault.stat(key);
  if (stored?.size !== size) return { bytes: 0, digest: stored && `${stored.size} bytes` };
  const modifiedMs = stored.modifiedAt.getTime();
  // Unlike `node:crypto`, this library can export the state of a hash.
  const hash = await (await import('hash-wasm')).createSHA256();
  let offset = 0;
  try {
    if (before?.modifiedMs === modifiedMs) {
      hash.load(Buffer.from(before.hash, 'base64'));
      offset = before.offset;
    }
  } catch {
    // Another version of the library has exported the state, so the file is read from its start.
  }
  const end = Math.min(size, offset + limit);
  for await (const chunk of vault.read(key, { start: offset, end: end - 1 }, { reuseBuffer: true })) {
    signal.throwIfAborted();
    hash.update(chunk);
    countBytes(chunk.length);
  }
  const bytes = end - offset;
  if (end === size) return { bytes, digest: hash.digest('hex') };
  return { bytes, part: { modifiedMs, offset: end, hash: Buffer.from(hash.save()).toString('base64') } };
}
