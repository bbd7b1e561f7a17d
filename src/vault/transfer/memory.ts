import { totalmem } from 'node:os';

const MIB = 2 ** 20;

/** Six parts of 16 MiB. With the rest of a backup or a restore, the process stays under 350 MB. */
const BASE_LIMIT_BYTES = 96 * MIB;
/** Four of the largest parts of an upload of 1 TB. */
const LARGE_LIMIT_BYTES = 768 * MIB;

/** The bytes that the buffers of all transfers may take. It grows only while a very large upload needs large parts. */
export function computeBufferLimit(largestBufferBytes: number, machineBytes: number): number {
  const forFourParts = Math.min(4 * largestBufferBytes, LARGE_LIMIT_BYTES);
  const wanted = Math.max(BASE_LIMIT_BYTES, forFourParts, 2 * largestBufferBytes);

  return Math.min(wanted, machineBytes / 3);
}

/**
 * One transfer's share of the memory. A transfer never waits for the memory of another: that would deadlock a download
 * that feeds an upload, and a dead store would stop the transfers to all others.
 */
export interface BufferAccount {
  /** Whether one more buffer fits into both the limit and this transfer's equal share of it. */
  hasRoomFor(bytes: number): boolean;
  /** Returns a buffer with arbitrary content, even if there is no room for it. */
  take(bytes: number): Buffer;
  /** Hands a buffer over for reuse. Nothing may read or write it afterwards. */
  recycle(buffer: Buffer): void;
  /** Gives up the share. Buffers that were not recycled stay valid. */
  close(): void;
}

type Direction = 'upload' | 'download';

export interface TransferMemory {
  openAccount(direction: Direction): BufferAccount;
}

interface Usage {
  readonly direction: Direction;
  bytes: number;
  bufferBytes: number;
}

export function createTransferMemory(getLimit: (largestBufferBytes: number) => number): TransferMemory {
  const usages = new Set<Usage>();
  const pool = createBufferPool();
  // A reader that drops its stream without closing it must not keep a share for the life of `serve`.
  const abandoned = new FinalizationRegistry<Usage>((usage) => usages.delete(usage));

  function hasRoom(usage: Usage, bytes: number): boolean {
    const all = [...usages];
    const limit = getLimit(Math.max(bytes, ...all.map((each) => each.bufferBytes)));
    if (!fitsEqualShare(all, limit, usage, bytes)) return false;

    // Downloads take at most half: a restore needs more memory of its own than a backup does.
    const downloads = all.filter(({ direction }) => direction === 'download');
    return usage.direction === 'upload' || fitsEqualShare(downloads, limit / 2, usage, bytes);
  }

  function openAccount(direction: Direction): BufferAccount {
    const usage: Usage = { direction, bytes: 0, bufferBytes: 0 };
    const account: BufferAccount = {
      hasRoomFor: (bytes) => hasRoom(usage, bytes),
      take: (bytes) => {
        usage.bytes += bytes;
        usage.bufferBytes = bytes;
        return pool.take(bytes);
      },
      recycle: (buffer) => {
        usage.bytes -= buffer.length;
        pool.recycle(buffer);
      },
      close: () => void usages.delete(usage),
    };

    usages.add(usage);
    abandoned.register(account, usage);
    return account;
  }

  return { openAccount };
}

function fitsEqualShare(sharing: readonly Usage[], limit: number, usage: Usage, bytes: number): boolean {
  const used = sharing.reduce((sum, each) => sum + each.bytes, 0);
  return used + bytes <= limit && usage.bytes + bytes <= limit / sharing.length;
}

/** Reuses buffers until they are garbage collected, so that garbage does not pile up, and an idle process holds none. */
function createBufferPool(): Pick<BufferAccount, 'take' | 'recycle'> {
  const spare = new Map<WeakRef<Buffer>, number>();
  const collected = new FinalizationRegistry<WeakRef<Buffer>>((reference) => spare.delete(reference));

  return {
    take: (bytes) => {
      for (const [reference, length] of spare) {
        const buffer = length === bytes ? reference.deref() : undefined;
        if (buffer === undefined) continue;

        spare.delete(reference);
        collected.unregister(buffer);
        return buffer;
      }
      return Buffer.allocUnsafeSlow(bytes);
    },
    recycle: (buffer) => {
      const reference = new WeakRef(buffer);
      spare.set(reference, buffer.length);
      collected.register(buffer, reference, buffer);
    },
  };
}

let machineBytes: number | undefined;

/** The memory of this machine or container. */
export function readMachineBytes(): number {
  const containerBytes = process.constrainedMemory();
  return containerBytes > 0 ? Math.min(containerBytes, totalmem()) : totalmem();
}

/** Shared by all uploads and downloads of this process. */
export const TRANSFER_MEMORY: TransferMemory = createTransferMemory((largestBufferBytes) =>
  computeBufferLimit(largestBufferBytes, (machineBytes ??= readMachineBytes())),
);
