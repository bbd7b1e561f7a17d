import type { Artifact, Captured } from '#core/sets/receipts.ts';
import { takeDumpSnapshot } from '#features/backup/capture/dump-session.ts';
import { type DumpStandby, dumpPreferringStandby } from '#features/backup/capture/standby-dumps.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { dumpDatabase } from '#io/postgres/dumps/dump.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { TINY_RANGES } from './ranged-dumps.ts';

export interface StandbyDumpOptions extends Partial<Pick<DumpStandby, 'isRequired' | 'waitSeconds'>> {
  readonly jobs?: number;
  readonly signal?: AbortSignal;
  /** Gets each message of progress. */
  readonly onMessage?: (message: string) => void;
  /** Called once, after the archive's first bytes. */
  readonly disturb?: () => Promise<unknown>;
}

/** Dumps into memory, as a capture with `dumpFrom` does. */
export async function dumpWithStandby(
  primaryUrl: string,
  standbyUrl: string,
  { jobs, signal = AbortSignal.any([]), onMessage, disturb, ...keys }: StandbyDumpOptions = {},
): Promise<Captured & { readonly archive: Buffer }> {
  const primary = { url: primaryUrl };
  const standby = { isRequired: false, ...keys, resolve: async () => parseConnection({ url: standbyUrl }) };
  const clock = { now: () => new Date() };
  const progress = ({ message }: { message?: string }) => void (message && onMessage?.(message));
  const ports = { clock, env: process.env, signal, progress };

  let pending = disturb;
  async function* passOn(dump: AsyncIterable<Uint8Array>) {
    for await (const chunk of dump) {
      yield chunk;
      const run = pending;
      pending = undefined;
      await run?.();
    }
  }

  let archive: Buffer = Buffer.alloc(0);
  const captured = await dumpPreferringStandby(
    { component: 'participant', primary, standby },
    (use) =>
      dumpDatabase(primary, {
        environment: process.env,
        clock,
        signal,
        jobs,
        rangeSizes: TINY_RANGES,
        beforeRestart: use?.assertNotCancelled,
        chooseSnapshot: async () => use && takeDumpSnapshot(await use.openSession(), undefined, ports),
        readPositions: async () => ({ status: 'unknown', reason: 'not asked' }),
        async store(dump) {
          archive = await readAllBytes(passOn(dump));
          return {} as Artifact;
        },
      }),
    ports,
  );
  return { ...captured, archive };
}
