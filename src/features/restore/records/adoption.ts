import { awaitsTakeOver } from '#config/aws/second-account.ts';
import { WHOLE_NODE } from '#core/restore/backup-guard.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import { addAdoptionMark, findAdoptionPause, readAdoptionMarks } from '#vault/sets/adoptions.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { type GuardContext, warnOnFailure } from './entries.ts';

type Parts = readonly { readonly component: string }[];

/** Ends a take-over's pause for the parts whose restore has no signed entry, or spares them that of a coming one. */
export async function markRestored({ ctx, vault }: GuardContext, node: string, parts: Parts): Promise<void> {
  await warnOnFailure(ctx, 'a take-over may keep backups paused', async () => {
    const { lost = [] } = (await findAdoptionPause(vault, node, await readRestoreLog(vault, node))) ?? {};
    for (const part of [WHOLE_NODE, ...parts.map(({ component }) => component)]) {
      if (!lost.includes(part) && !awaitsTakeOver(ctx.config)) continue;
      const asOf = await findNewestSetSeq(vault, node);
      await addAdoptionMark(vault, node, { part, state: 'restored', asOf }, ctx.actor);
    }
  });
}

/** Takes `markRestored` back, unless the node was backed up since. */
export async function markUndone({ ctx, vault }: GuardContext, node: string, parts: Parts): Promise<void> {
  await warnOnFailure(ctx, 'after a take-over, backups may not be paused again', async () => {
    const marks = await readAdoptionMarks(vault, node);
    for (const { part, state, asOf } of parts.flatMap(({ component }) => marks.get(component) ?? [])) {
      if (state !== 'restored' || asOf !== (await findNewestSetSeq(vault, node))) continue;
      const next = ((await readRestoreLog(vault, node)).at(-1)?.n ?? 0) + 1;
      const mark = awaitsTakeOver(ctx.config) ? { part, state: 'undone', asOf } : { part, state: 'lost', asOf: next };
      await addAdoptionMark(vault, node, mark, ctx.actor);
    }
  });
}
