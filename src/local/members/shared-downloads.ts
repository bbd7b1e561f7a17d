import { statfs } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import type { StoredObject, Vault } from '#core/vault.ts';
import { type CachedView, createCachedView } from '#vault/access/cached-view.ts';
import { SpooledDownload } from './spooled-download.ts';

type ChainFile = Pick<StoredObject, 'key' | 'size'>;

/** Lets the members of one delivery share each download. A member that falls far behind downloads for itself. */
export interface SharedDownloads extends AsyncDisposable {
  /** Reads each document of a chain once. */
  readonly documents: CachedView;
  readonly readFile: (file: ChainFile) => AsyncIterable<Uint8Array>;
}

export interface SpoolSpace {
  readonly folder: string;
  readonly maxBytes: number;
}

/** About 20 files of 100,001 blocks with 20 validators. Each member reads four at once. */
const MAX_SPOOL_BYTES = 2 * 2 ** 30;
/** The temporary folder may be in memory, and restore tests use it too. */
const MAX_SHARE_OF_FREE_SPACE = 1 / 8;
/** Each one is an open file. */
const MAX_SPOOLED_FILES = 64;
/** The documents of a thousand backups: about 10 MB with 20 validators. */
const MAX_CACHED_DOCUMENTS = 4000;

export async function findSpoolSpace(): Promise<SpoolSpace> {
  const folder = tmpdir();
  const freeBytes = await statfs(folder).then(
    ({ bavail, bsize }) => bavail * bsize,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- each member then reads from the vault
    () => 0,
  );

  return { folder, maxBytes: Math.min(MAX_SPOOL_BYTES, freeBytes * MAX_SHARE_OF_FREE_SPACE) };
}

/** `onUnshared` is called for each read of a file that does not fit into the space. */
export function shareDownloads(
  vault: Vault,
  { folder, maxBytes }: SpoolSpace,
  onUnshared: () => void,
): SharedDownloads {
  /** By key, oldest first. */
  const downloads = new Map<string, SpooledDownload>();

  function hasSpaceFor({ size }: ChainFile): boolean {
    const usedBytes = [...downloads.values()].reduce((sum, download) => sum + download.size, 0);
    return downloads.size < MAX_SPOOLED_FILES && usedBytes + size <= maxBytes;
  }

  function startDownloadIfSpace(file: ChainFile): SpooledDownload | undefined {
    if (file.size > maxBytes) return undefined;

    for (const [key, older] of downloads) {
      if (hasSpaceFor(file)) break;
      if (!older.isIdle) continue;
      downloads.delete(key);
      void older.close();
    }
    if (!hasSpaceFor(file)) return undefined;

    const download = new SpooledDownload(vault, file, folder);
    downloads.set(file.key, download);
    return download;
  }

  return {
    documents: withSharedChainDocuments(vault),
    async *readFile(file) {
      const download = downloads.get(file.key) ?? startDownloadIfSpace(file);
      if (download === undefined) onUnshared();
      yield* download?.read() ?? vault.read(file.key);
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(Array.from(downloads.values(), (download) => download.close()));
    },
  };
}

/** A chain's documents never change. An absent one is not cached, because a backup may write it at any time. */
function withSharedChainDocuments(vault: Vault): CachedView {
  const documents = new Map<string, Promise<Uint8Array | undefined>>();

  function startReading(key: string): Promise<Uint8Array | undefined> {
    const [oldest] = documents.keys();
    if (oldest !== undefined && documents.size >= MAX_CACHED_DOCUMENTS) documents.delete(oldest);

    const reading = vault.get(key);
    documents.set(key, reading);
    const forget = (): boolean => documents.delete(key);
    reading.then((bytes) => bytes ?? forget(), forget);
    return reading;
  }

  return createCachedView(vault, {
    get(key, limit) {
      const isShared = limit === undefined && key.startsWith('chain/');
      return isShared ? (documents.get(key) ?? startReading(key)) : vault.get(key, limit);
    },
  });
}
