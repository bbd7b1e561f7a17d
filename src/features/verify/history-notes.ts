import { ignoreError } from '#core/errors.ts';
import { listHistoryGaps } from '#core/history/gaps.ts';
import { hasPruned } from '#core/history/range.ts';
import { ColdObject } from '#core/vault.ts';
import { createNote, type Finding } from '#core/verify/proof.ts';
import type { SeenLog } from '#core/verify/seen.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { readManifestIfIntact } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { listFoundDamage } from '#vault/verify/recorded-damage.ts';
import type { VerifyReport } from '#vault/verify/verify.ts';
import type { VaultContext } from '../shared/context.ts';
import { findHistoryPeriod, readNodeHistory } from '../shared/inventory/history.ts';

const MAX_GAPS_NAMED = 3;

/** Lists the gaps in each node's history, as notes. They do not change the verdict. */
export async function listHistoryNotes(ctx: VaultContext, report: VerifyReport): Promise<Finding[]> {
  const logs = report.trails.filter(({ kind }) => kind === 'sets');
  return (await mapNodes(logs, (log) => listGapNotes(ctx, report, log))).flat();
}

async function listGapNotes(ctx: VaultContext, report: VerifyReport, { node, seals }: SeenLog): Promise<Finding[]> {
  const { checkpoint } = report;
  const vault = await ctx.openVault();

  // This reads the manifest of every kept backup, which a checkpoint is there to avoid.
  if (findHistoryPeriod(ctx, node) === undefined) {
    const seq = seals.at(-1)?.seq ?? 0;
    const newest =
      checkpoint === undefined
        ? await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject))
        : undefined;
    if (newest === undefined || !hasPruned(newest.value)) return [];
  }

  // This verification has looked in RDS already, if it was asked to.
  const options = { fileResults: listFoundDamage(report, node), listAvailable: undefined };
  // The main verification has already reported an unreadable document.
  const history = await readOrAddFinding([], node, () => readNodeHistory(ctx, node, options));
  const gaps = history ? listHistoryGaps(history) : [];
  const named = gaps.slice(-MAX_GAPS_NAMED).map(({ text }) => text);
  const more = gaps.length - named.length;
  if (more > 0) named.push(`${more} earlier gaps are listed by \`ledgerhold history --node ${node}\``);

  return named.map((text) => createNote('HISTORY_GAP', node, `${node}: ${text}`));
}
