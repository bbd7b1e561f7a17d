import {
  type ChainAgreement,
  type ChainRun,
  ConsensusStalled,
  NodeUnavailable,
  ValidatorsUnreachable,
} from '#core/chain/chain.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { systemRetryTiming } from '#protocols/shared/retry.ts';
import { type FoundEnd, findCanonicalEnd } from '#vault/chain/find-end.ts';
import { readAgreement } from '#vault/chain/history.ts';
import { putObservationsIfAny } from '#vault/chain/observations.ts';
import { requireAgreement } from '#vault/chain/run-records.ts';
import { getAgreementKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { confirmLease, endLeaseIfHeld } from '#vault/records/leases.ts';
import type { ChainPorts } from '../shared/chain-ports.ts';
import type { agreeEnd } from './contract.ts';

export async function run(
  { run, fence }: InputOf<typeof agreeEnd>,
  ports: ChainPorts,
): Promise<OutputOf<typeof agreeEnd>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  await confirmLease(ports, attempt);
  // A retried call reuses the end block that the first call agreed on.
  const existing = await readAgreement(ports.vault, attempt);
  if (existing !== undefined) return toAgreeEndOutput(existing.value);
  const { network, node, slot } = run;
  const { observed, ...found } = await findEndPatiently(run, ports).catch(async (error: unknown) => {
    if (!(error instanceof ConsensusStalled && error.cause instanceof NodeUnavailable)) throw error;
    const { message, remedy } = error;
    if (run.reason === 'schedule') throw new ValidatorsUnreachable(message, remedy, { cause: error });
    // Callers of `backup` rely on the name `ConsensusStalled`, while alarms go by the name in the lease.
    await endLeaseIfHeld(ports, attempt, 'failed', { name: ValidatorsUnreachable.name, message, remedy });
    throw error;
  });
  const agreement: ChainAgreement = { format: 'ledgerhold/chain-agreement/1', network, node, slot, fence, ...found };
  await confirmLease(ports, attempt);
  // Store the observations first: a retried call returns as soon as it finds the agreement.
  await putObservationsIfAny(ports.vault, { network, node, slot, fence }, observed);
  // If a concurrent call of this attempt stored its agreement first, that agreement wins.
  await putDocumentIfAbsent(ports.vault, getAgreementKey(attempt), agreement);
  return toAgreeEndOutput((await requireAgreement(ports.vault, attempt)).value);
}

/** Two minutes in all: enough for a validator to restart and sync, and far less than the lease and the Lambda last. */
const RESTART_PAUSES = [10, 20, 30, 30, 30];

/** A scheduled run waits for a validator that does not answer. A person gets the error at once. */
async function findEndPatiently({ node, reason }: ChainRun, ports: ChainPorts): Promise<FoundEnd> {
  const { vault, signal = AbortSignal.any([]) } = ports;
  const source = await ports.openChain(node);
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await findCanonicalEnd(vault, node, source, signal);
    } catch (error) {
      const seconds = RESTART_PAUSES[attempt];
      if (!(error instanceof ConsensusStalled) || reason !== 'schedule' || seconds === undefined) throw error;
      // A validator that has just come back may still be behind, so only the first failure must be its silence.
      if (attempt === 0 && !(error.cause instanceof NodeUnavailable)) throw error;
      await systemRetryTiming.pause(seconds, signal);
    }
  }
}

const toAgreeEndOutput = ({ base, evidence, orphaned }: ChainAgreement): OutputOf<typeof agreeEnd> => ({
  start: base === null ? 0 : base.number + 1,
  end: evidence.end.number,
  orphaned: orphaned.length,
});
