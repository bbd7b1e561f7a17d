import { buildExecutionName } from '#core/aws/executions.ts';
import { type ChainAgreement, type ChainManifest, type ChainRecord, ReorganisedMeanwhile } from '#core/chain/chain.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { recordNodeIds } from '#vault/chain/identity.ts';
import { type KeySecretPorts, storeKeySecrets } from '#vault/chain/key-secrets.ts';
import { listUnsealedRecordsContinuingBase, requireAgreement } from '#vault/chain/run-records.ts';
import { recordSealEvidence } from '#vault/chain/seal-evidence.ts';
import { sealNextChainManifest } from '#vault/chain/seal-history.ts';
import type { Document } from '#vault/logs/documents.ts';
import { findSlotManifest, HISTORY } from '#vault/logs/manifest-log.ts';
import { confirmLease, endLeaseIfHeld, readLatestLease } from '#vault/records/leases.ts';
import type { ChainPorts } from '../shared/chain-ports.ts';
import { type TriggerDeliveryPorts, tryStartDeliveryExecution } from '../shared/trigger-delivery.ts';
import type { sealChain } from './contract.ts';

export interface SealChainPorts extends ChainPorts, KeySecretPorts, TriggerDeliveryPorts {}

export async function run(
  { run, fence }: InputOf<typeof sealChain>,
  ports: SealChainPorts,
): Promise<OutputOf<typeof sealChain>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  const since = (await readLatestLease(ports.vault, run.node, run.slot))?.value.head ?? 0;
  const sealed = await findSlotManifest(ports.vault, HISTORY, run, since);
  if (sealed !== undefined) {
    await recordSealEvidence(sealed.value, (await ports.openChain(run.node)).sealRules, ports);
    return toSealChainOutput(sealed);
  }
  await confirmLease(ports, attempt);
  const agreement = await requireAgreement(ports.vault, attempt);
  const records = await listUnsealedRecordsContinuingBase(ports.vault, agreement.value);
  const source = await ports.openChain(run.node);
  await assertNoReorg(agreement.value, records, source, ports);
  const manifest = await sealNextChainManifest(run, agreement, records, ports, source);
  await endLeaseIfHeld(ports, attempt, 'sealed');
  const { node, slot } = manifest.value;
  await tryStartDeliveryExecution(ports, buildExecutionName(node, slot, ports.clock.now()), { node, slot });
  await recordNodeIds(agreement.value, source, ports);
  await storeKeySecrets(agreement.value, source, ports);
  // Last, so that the blocks are saved and delivered however long this takes.
  await recordSealEvidence(manifest.value, source.sealRules, ports);
  return toSealChainOutput(manifest);
}

type Records = readonly Document<ChainRecord>[];

/** Queries the block hashes again after the export: if the chain changed meanwhile, the files may mix two forks. */
async function assertNoReorg(
  { base }: ChainAgreement,
  records: Records,
  { monitor }: ChainSource,
  ports: SealChainPorts,
) {
  const ends = [...(base === null ? [] : [base]), ...records.map(({ value }) => value.end)];
  const now = await monitor.fetchHashes(
    ends.map(({ number }) => number),
    ports.signal,
  );
  const changed = ends.findIndex(({ hash }, n) => now[n] !== hash);
  const end = ends[changed];
  if (end === undefined) return;
  throw new ReorganisedMeanwhile(
    `block ${end.number} of ${monitor.name} is ${now[changed] ?? 'missing'}, but it was ${end.hash} when it was exported`,
    'Nothing to do: the next run agrees on a new end.',
  );
}

function toSealChainOutput({ value, sha256 }: Document<ChainManifest>): OutputOf<typeof sealChain> {
  const { seq, records, orphaned, head } = value;
  return { seq, manifest: sha256, records: records.length, orphaned: orphaned.length, head: head?.number ?? 0 };
}
