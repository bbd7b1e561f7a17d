import { listHistoryGaps } from '../../core/history/gaps.ts';
import { hasPruned } from '../../core/history/range.ts';
import { parseSetSeq } from '../../core/names.ts';
import { createNote, type Finding } from '../../core/proof.ts';
import { Manifest } from '../../core/sets/manifest.ts';
import { readIfIntact } from '../../vault/documents.ts';
import { getManifestKey } from '../../vault/layout.ts';
import type { VerifyReport } from '../../vault/verify/verify.ts';
import { readOrAddFinding } from '../../vault/verify-log.ts';
import type { VaultContext } from '../shared/context.ts';
import { findHistoryPeriod, readNodeHistoryFacts } from '../shared/history.ts';

const MAX_GAPS_NAMED = 3;

/** Lists the gaps in each node's history, as notes. They do not change the verdict. */
export async function listHistoryNotes(ctx: VaultContext, report: VerifyReport): Promise<Finding[]> {
  const { trails, sets, checkpoint } = report;
  const vault = await ctx.openVault();
  const notes: Finding[] = [];
  for (const { node, seals } of trails.filter(({ kind }) => kind === 'sets')) {
    // This reads the manifest of every kept backup, which a checkpoint is there to avoid.
    if (findHistoryPeriod(ctx, node) === undefined) {
      const key = getManifestKey(node, seals.at(-1)?.seq ?? 0);
      const newest = checkpoint === undefined ? await readIfIntact(vault, key, Manifest) : undefined;
      if (newest === undefined || !hasPruned(newest.value)) continue;
    }
    const damaged = sets.filter(({ set, status }) => set.startsWith(`${node}/`) && status === 'violated');
    const seqs = new Set(damaged.map(({ set }) => parseSetSeq(set)));
    // The main verification has already reported an unreadable document.
    const facts = await readOrAddFinding([], node, () => readNodeHistoryFacts(ctx, node, seqs));
    const gaps = facts ? listHistoryGaps(facts) : [];
    const named = gaps.slice(-MAX_GAPS_NAMED).map(({ text }) => text);
    const more = gaps.length - named.length;
    if (more > 0) named.push(`${more} earlier gaps are listed by \`ledgerhold history --node ${node}\``);
    for (const text of named) notes.push(createNote('HISTORY_GAP', node, `${node}: ${text}`));
  }
  return notes;
}
