import * as z from 'zod';
import { Instant } from '#core/names.ts';
import { DryRunResult } from '#core/restore/weekly-dry-run.ts';
import type { LoadedConfig } from '../config.ts';
import { createStateStore } from '../state.ts';

/** A dry run tests this machine's config, logins and programs, so its result is in the state folder. */
const DryRunState = z.object({
  /** Of the last attempt. Before the first, when `serve` first saw the node. */
  startedAt: Instant,
  last: DryRunResult.optional(),
});
export type DryRunState = z.infer<typeof DryRunState>;

export const openDryRunState = (ctx: LoadedConfig, node: string) =>
  createStateStore<DryRunState>(ctx, `dry-run-${node}.json`);

/** Undefined also if the file is damaged, or closed to this user. */
export async function readDryRunState(ctx: LoadedConfig, node: string): Promise<DryRunState | undefined> {
  const stored = await openDryRunState(ctx, node)
    .read()
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `checkStateNotes` shows the failure
    .catch(() => undefined);
  return DryRunState.safeParse(stored).data;
}
