import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Destination, MemberUnavailable } from '#core/members/delivery.ts';
import { enlargeDiskThreadPool } from '#io/threads/disk-threads.ts';
import type { BenchResult } from './result.ts';
import { createChainVault, MemberFolders } from './support/member-folders.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

/** An odd count, so that the median is a measured value. */
const PAIRS = Number(process.env['ROUNDS'] ?? chooseSize(5, 1));
const SHAPE = { files: chooseSize(200, 2), size: chooseSize(4_195_000, 1000), filesAManifest: 100 } as const;
const HEALTHY = Array.from({ length: 9 }, (_, n) => `bank-${n}`);
const DEAD = 'bank-dead';
const MAX_RATIO = 1.02;
/** Each member's network link: bytes per second (1 Gbit/s), and seconds until an object is acknowledged. */
const LINK = { rate: 125_000_000, answer: 0.005 } as const;

/**
 * Measures the time until nine members have every file and its record, with and without a tenth member that hangs.
 * The destinations are mocks that discard data at link speed, because ten folders on one disk would vary by more than
 * the effect being measured.
 */
export async function run(): Promise<BenchResult> {
  enlargeDiskThreadPool(process.env);
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-dead-member-'));
  try {
    const vault = await createChainVault(join(folder, 'vault'), SHAPE);
    const kinds = ['nine', 'nine and a dead one'] as const;
    const seconds = await measureInterleaved(PAIRS, kinds, async (kind, round) => {
      const end = new AbortController();
      const getUniqueName = (name: string) => `${name}-${kind.length}-${round}`;
      const names = [...HEALTHY, ...(kind === 'nine' ? [] : [DEAD])].map(getUniqueName);
      const createMock = (member: string) =>
        member.startsWith(DEAD) ? createHangingDestination(end.signal) : createThrottledDestination();
      const members = new MemberFolders(vault, join(folder, 'sinks'), names, createMock);
      await members.join();
      let delivery: Promise<unknown> = Promise.resolve();
      const elapsed = await measureSeconds(
        () =>
          new Promise<void>((resolve, reject) => {
            let remaining = HEALTHY.length * SHAPE.files;
            delivery = members.deliver((_, item) => {
              if (item.key.includes('/records/') && (remaining -= 1) === 0) resolve();
            });
            delivery.catch(reject);
          }),
      );
      end.abort();
      await delivery;
      return elapsed;
    });
    const nine = computeMedian(seconds.nine);
    const ten = computeMedian(seconds['nine and a dead one']);
    const ratios = seconds.nine.map((value, n) => (seconds['nine and a dead one'][n] ?? Number.NaN) / value);
    console.log(`ratios of the pairs: ${ratios.map((each) => each.toFixed(3)).join(', ')}`);
    return {
      name: 'dead-member',
      unit: 's',
      ours: ten,
      ratio: computeMedian(ratios),
      peer: { name: 'the nine alone', value: nine },
      limit: { name: `${MAX_RATIO} × the nine alone`, value: MAX_RATIO * nine },
    };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Creates a mock destination that accepts and discards objects at link speed. */
function createThrottledDestination(): Destination {
  let free = 0;
  const waitForLink = (seconds: number, signal: AbortSignal) => {
    free = Math.max(free, performance.now()) + seconds * 1000;
    return setTimeout(Math.max(1, free - performance.now()), undefined, { signal });
  };
  return {
    url: 'file:///line',
    check: async () => [],
    put: async (_item, body, signal) => {
      for await (const chunk of body()) await waitForLink(chunk.length / LINK.rate, signal);
      await setTimeout(LINK.answer * 1000, undefined, { signal });
      return { outcome: 'written' };
    },
  };
}

/** Creates a mock destination whose uploads hang, and reject only when a signal aborts. */
function createHangingDestination(stop: AbortSignal): Destination {
  const hang = (signal: AbortSignal) =>
    new Promise<never>((_, reject) => {
      const cut = AbortSignal.any([stop, signal]);
      const end = () => reject(signal.aborted ? signal.reason : new MemberUnavailable('it does not answer', 'Wait.'));
      if (cut.aborted) end();
      else cut.addEventListener('abort', end, { once: true });
    });
  return { url: 'file:///dead', check: async () => [], put: (_item, _body, signal) => hang(signal) };
}
