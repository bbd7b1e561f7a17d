import { chmod, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { defineError, getErrorMessage } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { deleteWhenProcessEnds } from '#io/process/keeper.ts';
import { createLeaseHolderId, isHolderVisible, isLocalHolderDead } from '../holder.ts';
import { pause } from '../timers.ts';
import { readFreeBytes } from './disk.ts';

export const NoRoomForTest = defineError('NoRoomForTest', 'external', (message: string, options?: ErrorOptions) => [
  message,
  'Free space there, or name a writable folder on a larger disk in `restoreTests.dir`, or with `restore test --dir`.',
  options,
]);

const PREFIX = 'ledgerhold-test-';
const HOLDER_FILE = 'holder';
/** Has the URL of the vault whose backup is tested. */
const VAULT_FILE = 'vault-url';
let ownHolder: string | undefined;

/** A test is stopped when less is free, because the disk may be that of the vault or of the node. */
const MIN_FREE_BYTES = 200e6;
const WATCH_SECONDS = 1;

/** A running test touches its holder file. That also shows the end of a process in another container. */
const MAX_SILENCE_MS = 10 * 60_000;

/**
 * Runs `work` with a new folder for decrypted data, and deletes it afterwards, also if this process is killed. Rejects
 * with `NoRoomForTest` if the disk lacks `neededBytes`, or if it is about to fill up: then the signal of `work` aborts.
 */
export async function withTestFolder<T>(
  {
    parent,
    vaultUrl,
    neededBytes,
    signal,
  }: { readonly parent: string; readonly vaultUrl: string; readonly neededBytes: number; readonly signal: AbortSignal },
  work: (folder: string, signal: AbortSignal) => Promise<T>,
  readFree: (path: string) => Promise<number> = readFreeBytes,
): Promise<T> {
  const refuse = (cause: unknown): never => {
    throw new NoRoomForTest(`${parent} cannot be written: ${getErrorMessage(cause)}`, { cause });
  };
  const assertFree = async (bytes: number) => {
    const free = await readFree(parent).catch(refuse);
    if (free < bytes)
      throw new NoRoomForTest(
        `${parent} has ${formatBytes(free)} free, and the test needs about ${formatBytes(bytes)}`,
      );
  };
  const folder = await mkdtemp(join(parent, PREFIX)).catch(refuse);
  const cancelDeletion = deleteWhenProcessEnds(folder);
  const ended = new AbortController();
  const stop = AbortSignal.any([signal, ended.signal]);
  const watch = async () => {
    for (;;) {
      await pause(WATCH_SECONDS, stop);
      await assertFree(MIN_FREE_BYTES);
      await utimes(join(folder, HOLDER_FILE), new Date(), new Date()).catch(refuse);
    }
  };
  try {
    await assertFree(neededBytes + MIN_FREE_BYTES);
    await writeFile(join(folder, VAULT_FILE), vaultUrl).catch(refuse);
    await writeFile(join(folder, HOLDER_FILE), (ownHolder ??= createLeaseHolderId())).catch(refuse);
    // Under root, the server runs as another user. Its own folder in here is private.
    if (process.getuid?.() === 0) await chmod(folder, 0o711);
    watch().catch((error: unknown) => ended.abort(error));
    return await work(folder, stop);
  } catch (error) {
    throw stop.aborted ? stop.reason : error;
  } finally {
    ended.abort();
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
    cancelDeletion();
  }
}

/** Deletes the folders of tests whose process has ended, as in a power cut. Resolves to their paths. */
export async function removeAbandonedTestFolders(parent: string): Promise<string[]> {
  const abandoned = (await listOtherTests(parent)).flatMap(({ folder, isRunning }) => (isRunning ? [] : folder));
  // Another user's folder is theirs to remove.
  const results = await Promise.allSettled(abandoned.map((folder) => rm(folder, { recursive: true, maxRetries: 3 })));
  return abandoned.filter((_, at) => results[at]?.status === 'fulfilled');
}

/** Ignores the tests of other vaults: on the same schedule, they would keep this one from ever being tested. */
export async function isOtherProcessTesting(parent: string, vaultUrl: string): Promise<boolean> {
  const running = (await listOtherTests(parent)).filter(({ isRunning }) => isRunning);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- at worst, two tests run at once
  const urls = running.map(({ folder }) => readFile(join(folder, VAULT_FILE), 'utf8').catch(() => undefined));
  return (await Promise.all(urls)).includes(vaultUrl);
}

async function listOtherTests(parent: string): Promise<{ folder: string; isRunning: boolean }[]> {
  const tests = [];
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a folder that cannot be read is never deleted
  for (const entry of await readdir(parent, { withFileTypes: true }).catch(() => [])) {
    if (!entry.isDirectory() || !entry.name.startsWith(PREFIX)) continue;
    const folder = join(parent, entry.name);
    const file = join(folder, HOLDER_FILE);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a folder that cannot be read is never deleted
    const [holder, stats] = await Promise.all([readFile(file, 'utf8'), stat(file)]).catch(() => []);
    if (holder === undefined || stats === undefined || holder === ownHolder) continue;
    // A process that is seen to live may only be suspended, or have another time.
    const isSeen = isHolderVisible(holder);
    const isSilent = !isSeen && Math.abs(Date.now() - stats.mtimeMs) > MAX_SILENCE_MS;
    tests.push({ folder, isRunning: !isSilent && !isLocalHolderDead(holder) });
  }
  return tests;
}
