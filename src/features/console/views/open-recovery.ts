import { listContinuingArgs, listRecordedSteps } from '#core/restore/open-step.ts';
import { findLastRecovery, getStallTime, isOpen, isVerified } from '#vault/checks/recoveries.ts';
import { getRestoresPrefix, parseKeyNumber } from '#vault/layout/layout.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { ViewData } from '../contract.ts';
import type { VaultReader } from '../vault-reader.ts';

/** The unfinished recovery that a node is part of, from its newest readable record. `options` are for its command. */
export async function readOpenRecovery(
  { ctx, vault, trust }: VaultReader,
  node: string,
  options: { readonly identity?: string },
): Promise<ViewData<'recovery'>['open']> {
  const entry = await findLastRecovery(vault, node);
  if (entry === undefined || !isOpen(entry)) return null;
  const { run, by, at } = entry;
  const now = ctx.clock.now();
  const args = listContinuingArgs(node, by, run);
  const stateIfRunning = now.getTime() > getStallTime(entry) ? 'stalled' : 'running';
  return {
    nodes: run.nodes,
    by,
    startedAt: run.startedAt,
    updatedAt: at,
    state: run.state === 'running' ? stateIfRunning : 'waiting',
    isVerified: await isVerified({ vault, trust, network: undefined }, entry, now),
    steps: listRecordedSteps(run),
    needsConfirmation: args.includes('--done'),
    command: ctx.formatCommand(args, args.includes('--workflow') ? {} : { ...ctx.access, ...options }),
  };
}

/** The keys of the entries that a node's restore log skips. The newest of them may hide a recovery's progress. */
export async function listUnreadableRestoreEntries({ vault }: VaultReader, node: string): Promise<string[]> {
  const stored = await Array.fromAsync(vault.list(getRestoresPrefix(node)));
  const readable = new Set((await readRestoreLog(vault, node)).map(({ n }) => n));
  return stored.flatMap(({ key }) => {
    const n = parseKeyNumber(key);
    return n === undefined || readable.has(n) ? [] : key;
  });
}
