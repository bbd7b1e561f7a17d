import * as z from 'zod';
import { type LedgerholdError, runBestEffort } from '#core/errors.ts';
import { Instant, toInstant } from '#core/names.ts';
import type { LoadedConfig } from '../config.ts';
import type { Context } from '../context.ts';
import { createStateStore } from '../state.ts';

/** A failure of `serve` that the vault has no record of. The checks find it in the state folder. */
const JobFailure = z.object({ message: z.string(), remedy: z.string(), since: Instant, lastAt: Instant });
export type JobFailure = z.infer<typeof JobFailure>;

/** The audit fails for a vault's address, and the copy for a retired node's name. */
type Job = 'audit' | 'copy';

export const openJobFailures = (ctx: LoadedConfig, job: Job) => createStateStore<unknown>(ctx, `${job}-failures.json`);

/** Empty if the file is damaged, or closed to this user. */
export async function readJobFailures(ctx: LoadedConfig, job: Job): Promise<ReadonlyMap<string, JobFailure>> {
  const stored = await openJobFailures(ctx, job)
    .read()
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `checkStateNotes` shows the failure
    .catch(() => undefined);
  return new Map(Object.entries(z.record(z.string(), JobFailure).safeParse(stored).data ?? {}));
}

/** Replaces a job's failures. One that continues keeps its first time. */
export async function noteJobFailures(
  ctx: Context,
  job: Job,
  errors: ReadonlyMap<string, LedgerholdError>,
): Promise<void> {
  const before = await readJobFailures(ctx, job);
  if (before.size + errors.size === 0) return;

  const failures = Array.from(errors, ([subject, { message, remedy }]) => {
    const since = before.get(subject)?.since ?? toInstant(ctx.clock.now());
    return [subject, { message, remedy, since, lastAt: toInstant(ctx.clock.now()) }] as const;
  });
  // `serve` has warned already if the state folder cannot be written.
  await runBestEffort(() => openJobFailures(ctx, job).write(Object.fromEntries(failures)));
}
