import { type ChainManifest, HistoryDamaged } from '#core/chain/chain.ts';
import { type Backlog, getRecoveryPointTime, type Replacement } from '#core/chain/observations.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { toColdFindings } from '#vault/access/cold.ts';
import { readAgreementTime, readFinalBlockReplacement, readObservations } from '#vault/chain/observations.ts';
import { type ChainState, readChainState } from '#vault/chain/state.ts';
import { getChainPrefix } from '#vault/layout/layout.ts';
import type { Document } from '#vault/logs/documents.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { type NodeBackupStatus, readNewestAttempts, readNewestDrillRecords } from '../node-status.ts';

/** The state of a chain's backup, read from the vault. */
export interface ChainBackupStatus
  extends Pick<NodeBackupStatus, 'node' | 'running' | 'failed' | 'lastFailure' | 'drill' | 'laterDrill' | 'damaged'> {
  /** The newest manifest of the chain's history. */
  readonly last: Document<ChainManifest> | undefined;
  readonly files: number;
  /** The stored size of the canonical files. */
  readonly bytes: number;
  readonly orphaned: number;
  /** Blocks that existed during the newest run, but that it did not export. */
  readonly backlog: Backlog | undefined;
  /** The time up to which the history has every block. */
  readonly recoveryPoint: string | undefined;
  /** Backed-up final blocks that the chain later replaced, oldest first. */
  readonly replaced: readonly Replacement[];
}

export async function readChainBackupStatus(
  vault: Vault,
  node: string,
  now: Date,
  state = readChainState(vault, node),
): Promise<ChainBackupStatus> {
  const damaged: Finding[] = [];
  const { head, files, bytes, orphaned, reorganisations } = await awaitStateOrAddFinding(state, node, damaged);
  const readOrRecordDamage = <T>(read: () => Promise<T>) => readOrAddFinding(damaged, getChainPrefix(node), read);
  const backlog = head && (await readOrRecordDamage(() => readObservations(vault, head.value)))?.backlog;
  const replaced = await mapConcurrent(reorganisations, (each) =>
    readOrRecordDamage(() => readFinalBlockReplacement(vault, each)),
  );
  return {
    node,
    last: head,
    files,
    bytes,
    orphaned,
    damaged,
    ...(await readNewestDrillRecords(vault, node, damaged)),
    backlog,
    recoveryPoint: head && getRecoveryPointTime(await readAgreementTime(vault, head.value), backlog),
    replaced: replaced.filter((each) => each !== undefined),
    ...(await readNewestAttempts(vault, node, { now, sealedAt: head?.value.sealedAt }, damaged)),
  };
}

async function awaitStateOrAddFinding(
  state: Promise<ChainState>,
  node: string,
  damaged: Finding[],
): Promise<Omit<ChainState, 'first' | 'last'>> {
  try {
    return await state;
  } catch (error) {
    if (error instanceof HistoryDamaged || error instanceof ChainDamaged)
      damaged.push(createViolation('DOCUMENT_DAMAGED', getChainPrefix(node), error.message));
    else damaged.push(...toColdFindings(error));
    return { files: 0, bytes: 0, orphaned: 0, head: undefined, reorganisations: [] };
  }
}
