import { tryRead } from '#core/errors.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { createHttpCalls } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { isInScan } from '#protocols/canton/export/selection.ts';
import type { Move } from '#protocols/canton/import/moves.ts';
import { createScanContractReader } from '#protocols/canton/splice/scan-contracts.ts';
import type { ExportWriter } from '../export/files.ts';
import { type Exported, readExportedContracts } from './exported.ts';

/** With it, a Splice validator would continue to buy traffic for the old participant. */
const TOP_UP_STATE = ':Splice.Wallet.TopUpState:ValidatorTopUpState';

const PROGRESS_PARTIES = 100;
/** After so many failures in a row, Scan counts as down. */
const MAX_FAILURES = 3;

export const isToHost = ({ state }: Move): boolean => state === 'own' || state === 'signed';

/** Whether the old participant had a contract of the DSO. This also finds a damaged export before Scan is asked. */
export async function isOfSplice({ signal }: BaseContext, exported: Exported): Promise<boolean> {
  let isSplice = exported.leftOut.importedBySplice > 0;
  for (const { synchronizer } of exported.synchronizers) {
    for await (const { contract } of readExportedContracts(exported, synchronizer)) {
      signal.throwIfAborted();
      isSplice ||= isInScan(contract);
    }
  }
  return isSplice;
}

/**
 * Copies the contracts of the parties that are hosted or will be. It leaves out those of the DSO, which archives and
 * creates some without their party's participant: Splice has imported the present ones, or Scan has them.
 */
export async function copyExportedContracts(
  { signal }: BaseContext,
  exported: Exported,
  moves: readonly Move[],
  writer: ExportWriter,
): Promise<number> {
  let count = 0;
  for (const [synchronizer, ofSynchronizer] of Map.groupBy(moves, (move) => move.synchronizer)) {
    const needy = ofSynchronizer.filter((move) => isToHost(move) || (move.state === 'hosted' && move.isOwn));
    const parties = new Set(needy.map(({ party }) => party));

    for await (const { bytes, contract } of readExportedContracts(exported, synchronizer)) {
      signal.throwIfAborted();
      const isWanted = [...contract.signatories, ...contract.observers].some((party) => parties.has(party));
      if (!isWanted || isInScan(contract) || contract.template.endsWith(TOP_UP_STATE)) continue;

      writer.addContract(synchronizer, bytes);
      count += 1;
    }
  }
  return count;
}

/**
 * Adds the DSO's contracts of the parties that will be hosted. That can take hours, so a party without an answer is left
 * out, and the others can move. Rejects with `CoinsUnavailable` if Scan has answered for none.
 */
export async function copyScanContracts(
  ctx: BaseContext,
  scan: string | undefined,
  moves: readonly Move[],
  writer: ExportWriter,
): Promise<{ readonly moves: readonly Move[]; readonly fromScan: number }> {
  const byParty = Map.groupBy(moves.filter(isToHost), ({ party }) => party);
  if (byParty.size === 0) return { moves, fromScan: 0 };
  if (scan === undefined)
    throw new UsageError(
      'the parties need their present contracts with the DSO, such as Canton Coin, and only Scan has those',
      'Give its address with --scan, such as https://scan.example.com.',
    );

  const fetchContracts = createScanContractReader(scan, createHttpCalls(ctx.signal));
  const copied = new Set<string>();
  const answered = new Set<string>();
  const failures: Error[] = [];
  for (const [index, [party, ofParty]] of [...byParty].entries()) {
    if (index % PROGRESS_PARTIES === 0)
      ctx.report({ type: 'progress', message: `asking Scan for the coins of party ${index + 1} of ${byParty.size}` });

    const read = await tryRead(() => fetchContracts(party));
    if (read.failure !== undefined) {
      ctx.signal.throwIfAborted();
      ctx.report({ type: 'warning', message: read.failure.message });
      if (failures.push(read.failure) === MAX_FAILURES) break;
      continue;
    }

    failures.length = 0;
    answered.add(party);
    for (const { bytes, synchronizer, contract } of read.value) {
      if (copied.has(contract.id) || !ofParty.some((move) => move.synchronizer === synchronizer)) continue;
      copied.add(contract.id);
      writer.addContract(synchronizer, bytes);
    }
  }
  const [failure] = failures;
  if (failure !== undefined && answered.size === 0) throw failure;

  const leaveOut = ({ party, synchronizer }: Move): Move => ({
    party,
    synchronizer,
    state: 'left-out',
    reason: 'no-coins',
  });
  const after = moves.map((move) => (isToHost(move) && !answered.has(move.party) ? leaveOut(move) : move));
  return { moves: after, fromScan: copied.size };
}
