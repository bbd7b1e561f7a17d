import type { Recovery } from '#core/checks/findings.ts';
import { type CheckResult, type CheckRun, checkUnlessUnread, FILL_UNFINISHED } from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { findOpenFill, readThroughCopy } from '../restore/records/fills.ts';
import type { Context } from '../shared/context.ts';
import { openVault, openVaultAt } from '../shared/vaults.ts';
import { checkOpenFill, checkOpenRecovery, oldNodesCheck } from './nodes/old-nodes.ts';
import { type VaultReads } from './vault-reads.ts';

const OPEN_COPY_SECONDS = 20;

/**
 * Until a fill ends, a recovery reads the first vault together with its copy, so the checks run on that view.
 * `runChecks` without an argument checks the first vault alone.
 */
export async function checkDuringFill(
  ctx: Context,
  reads: VaultReads,
  runChecks: (filled?: Context) => Promise<CheckRun>,
): Promise<CheckRun> {
  const opening = withTimeLimit(OPEN_COPY_SECONDS, ctx.signal, () => openFilledContext(ctx));
  const onView = await readOrElse(
    async () => opening.then((filled) => filled && runChecks(filled)),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the checks of the first vault then report the open fill, and doubt a lack of backups
    () => undefined,
  );
  if (onView === undefined) {
    const onFirst = await runChecks();
    return { ...onFirst, recovery: onFirst.recovery.map(doubtLackOfBackups) };
  }

  // The view hides the fill, and does not show which vault has the record of a recovery.
  const first = { ...ctx, vault: await ctx.openVault(), reads };
  const results = await mapNodes(onView.results, async (result) => {
    if (result.check.id !== oldNodesCheck.id) return result;

    const recoveries = await checkUnlessUnread(`the recoveries of ${result.subject}`, () =>
      checkOpenRecovery(first, result.subject),
    );
    const others = result.findings.filter(({ problem }) => problem !== FILL_UNFINISHED && problem !== 'RECOVERY_OPEN');
    return { ...result, findings: [...recoveries, ...(await checkOpenFill(first)), ...others] };
  });
  return { ...onView, results: omitRepeatedRecoveries(results) };
}

/** On the view, a recovery in the copy also looks like one that has paused the first vault. */
function omitRepeatedRecoveries(results: readonly CheckResult[]): CheckResult[] {
  const reported = results.filter(({ findings }) => findings.some(({ problem }) => problem === 'RECOVERY_OPEN'));

  return results.map((result) => {
    if (!reported.some(({ subject }) => subject === result.subject)) return result;
    return { ...result, findings: result.findings.filter(({ problem }) => problem !== 'RestoreUnfinished') };
  });
}

/** Undefined if no copy is known, or if it is gone. */
async function openFilledContext(ctx: Context): Promise<Context | undefined> {
  const { secondVault } = ctx.config;
  const [address] = (await findOpenFill(ctx))?.request.from ?? [];
  const copy = await (address === undefined ? secondVault && openVault(secondVault, ctx) : openVaultAt(ctx, address));

  if (copy === undefined || (await copy.stat(FORMAT_KEY)) === undefined) return undefined;
  return readThroughCopy(ctx, copy);
}

function doubtLackOfBackups(recovery: Recovery): Recovery {
  if (recovery.restorable !== 'no') return recovery;
  return { ...recovery, restorable: 'unknown', reason: 'the vault is not filled yet, and its copy could not be read' };
}
