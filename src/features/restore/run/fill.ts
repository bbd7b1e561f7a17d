import { getIntervalSeconds } from '#config/sets/every.ts';
import { readOrElse, tryRead } from '#core/errors.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { ColdObject, VaultUnavailable } from '#core/vault.ts';
import { takeEssentials, takeRestoreRecords } from '#vault/catch-up/log-tails.ts';
import { assertVaultNetwork } from '#vault/logs/format.ts';
import type { Context } from '../../shared/context.ts';
import { runAsTransfer } from '../../shared/transfer/outages.ts';
import { openVaultToFill } from '../../shared/vaults.ts';
import { type CatchUpRequest, catchUpVault } from '../apply/catch-up.ts';
import type { Recovery, Step } from '../contracts/recovery.ts';
import { warnOnFailure } from '../records/entries.ts';
import { openFillJournal, readThroughCopy } from '../records/fills.ts';
import type { RunRequest, RunResult } from './run.ts';

/** The vault from which a recovery reads, and which gets its records and its closing backup. */
export interface RecoveryVault {
  readonly ctx: Context;
  /** Aims a context that was loaded anew at the same vault. */
  readonly adapt: (ctx: Context) => Context;
  /** Runs the recovery as a long transfer. */
  readonly run: (recover: () => Promise<RunResult>) => Promise<RunResult>;
  readonly fill?: RunRequest['fill'];
}

/** The contexts of the first vault and of the copy from which it is filled. */
export interface VaultPair {
  readonly first: Context;
  readonly copy: Context;
  readonly address: string;
}

const CONTINUE_WITH_SECOND =
  'press Ctrl-C, give `vault` the location of `secondVault` and `secondVault` an empty one, remove `retention` so that older backups stay, and run this command again';
const USE_INTERIM_VAULT =
  'copy the config to interim.yaml beside it, give `vault` an empty location there, remove `secondVault` and `members`, and run `ledgerhold serve --config interim.yaml` until the fill ends';

/** Warns once if the fill will take longer than the shortest interval between backups. */
export function createSlowFillWarning(ctx: Context, advice: string = USE_INTERIM_VAULT): (secondsLeft: number) => void {
  const interval = Math.min(...ctx.config.nodes.map(getIntervalSeconds));
  let hasWarned = false;

  return (secondsLeft) => {
    if (hasWarned || secondsLeft <= interval) return;
    hasWarned = true;
    const delay = `new backups wait about ${formatSeconds(secondsLeft)} for the fill, but are due every ${formatSeconds(interval)}`;
    ctx.report({ type: 'warning', message: `${delay}. To have backups at once, ${advice}` });
  };
}

/**
 * Reads the backup from a copy that takes no records. The records go to the first vault, which is filled between the
 * start of the nodes and their closing backups. Rejects if the first vault cannot be written.
 */
export async function recoverThroughCopy({ first, copy, address }: VaultPair): Promise<RecoveryVault> {
  const source = await copy.openVault();
  await assertVaultNetwork(source, first.config.network);
  await runAsTransfer(first, async () =>
    takeEssentials(await openVaultToFill(first.config.vault, first), source, first.signal),
  );

  const ctx = await readThroughCopy(first, source);
  const journal = openFillJournal(first, { from: [address], isAutomatic: true });
  const fill = async (): Promise<void> => {
    const failure = await fillFirstVault(first, address, { onEstimate: createSlowFillWarning(first) });
    if (failure !== undefined)
      throw createUnfilledError(`${failure} Then run this again: the node is not restored twice.`);
  };

  return {
    ctx,
    adapt: (same) => same,
    run: (recover) => runAsTransfer(ctx, recover).finally(() => journal.release()),
    fill: {
      begin: () => journal.record('waiting'),
      addStep: (recovery) =>
        insertFillStep(
          recovery,
          fill,
          recovery.steps.findIndex(({ id }) => id.startsWith('backup-')),
        ),
    },
  };
}

export const createUnfilledError = (remedy: string): VaultUnavailable =>
  new VaultUnavailable('the node is back, but a backup now would start another history', remedy);

/**
 * Records the recovery and its closing backups in the second vault. The fill is its last step, so that the same
 * command continues it after a kill.
 */
export function recoverInSecondVault({ first, copy, address }: VaultPair): Pick<RecoveryVault, 'run' | 'fill'> {
  const journal = openFillJournal(first, { from: [address], isAutomatic: true });
  let isFilled = false;
  let failure: string | undefined;

  const begin = async (): Promise<void> => {
    await warnOnFailure(first, 'backups to the first vault are not paused, so keep them stopped', () =>
      journal.record('waiting'),
    );
  };
  const fill = async (): Promise<void> => {
    const onEstimate = createSlowFillWarning(first, CONTINUE_WITH_SECOND);
    failure = await fillFirstVault(first, address, { onEstimate });
    if (failure === undefined) isFilled = true;
    else first.report({ type: 'warning', message: failure });
  };

  const takeLastRecords = async ({ record }: RunResult): Promise<boolean> => {
    const [vault, second] = await Promise.all([first.openVault(), copy.openVault()]);
    for (const node of record.nodes) if (!(await takeRestoreRecords(vault, second, node, first.signal))) return false;
    return true;
  };
  const run: RecoveryVault['run'] = async (recover) => {
    const result = await runAsTransfer(copy, recover).finally(() => journal.release());
    if (result.status !== 'RECOVERED') return result;

    const isComplete =
      isFilled &&
      (await readOrElse(
        () => takeLastRecords(result),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the fill below takes the same records, and reports its failure
        () => false,
      ));
    if (!isComplete) failure ??= await fillFirstVault(first, address);
    const note = failure ?? 'The first vault has all backups of the second again.';
    return { ...result, recovery: { ...result.recovery, after: [...result.recovery.after, note] } };
  };
  return { run, fill: { begin, addStep: (recovery) => insertFillStep(recovery, fill) } };
}

/** `before`: the index of the step that follows it, or -1 for none. */
function insertFillStep(recovery: Recovery, fill: () => Promise<void>, before = -1): Recovery {
  const { steps, nodes } = recovery;
  const step: Step = {
    id: 'fill-vault',
    title: 'Fill the first vault',
    // The conditions of a recovered node.
    requires: steps.at(before)?.requires,
    action: ({ ctx }) => {
      ctx.report({ type: 'progress', message: `${nodes.join(', ')}: running again. New backups wait for the fill.` });
      return fill();
    },
  };
  return { ...recovery, steps: steps.toSpliced(before < 0 ? steps.length : before, 0, step) };
}

/** Resolves to what a person must do if it fails. */
export async function fillFirstVault(
  first: Context,
  address: string,
  options: Pick<CatchUpRequest, 'onEstimate'> = {},
): Promise<string | undefined> {
  const filled = await tryRead(() => catchUpVault(first, { ...options, from: [address], isAutomatic: true }));
  first.signal.throwIfAborted();
  if (filled.failure !== undefined) return describeFailedFill(first, address, filled.failure.message);

  for (const damage of filled.value.copies.flatMap((copy) => copy.damage))
    first.report({
      type: 'warning',
      message: `not copied from ${address}: ${damage}. Run \`ledgerhold verify --all\`.`,
    });

  const [error] = filled.value.errors;
  if (error instanceof ColdObject) first.report({ type: 'warning', message: `${error.message}. ${error.remedy}` });

  return error && describeFailedFill(first, address, error.message);
}

export function describeFailedFill(first: Context, address: string, why: string): string {
  const command = first.formatCommand(['catch-up', '--from', quoteShellArg(address)]);
  return `The first vault is not filled: ${why}. Correct that, or give \`vault\` an empty place. Then run \`${command}\` before the next backup.`;
}
