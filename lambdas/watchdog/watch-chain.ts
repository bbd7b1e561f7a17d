import { ChainRecord } from '../../src/core/chain/chain.ts';
import { describeReplacedFinalBlocks } from '../../src/core/chain/observations.ts';
import { type CurrentSettings, getIntervalSeconds } from '../../src/core/chain/settings.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '../../src/core/proof.ts';
import type { Vault } from '../../src/core/vault.ts';
import { findNewestTrustedChainManifest, readChainManifestsNewestFirst } from '../../src/vault/chain/newest-history.ts';
import { findRecentFinalBlockReplacement, readRecoveryPoint } from '../../src/vault/chain/observations.ts';
import { readDocument } from '../../src/vault/documents.ts';
import { getChainFileKey } from '../../src/vault/layout.ts';
import type { NewestAttempt } from '../../src/vault/sets/newest-attempt.ts';
import { readOrAddFinding } from '../../src/vault/verify-log.ts';
import type { WatchedNode } from './contract.ts';
import type { WatchdogPorts } from './ports.ts';
import type { WatchContext } from './watch-node.ts';

const EPOCH = new Date(0);

/** Emits a chain's metrics: RPO age of its newest signed manifest, missing files, and replaced final blocks. */
export async function emitChainHistoryMetrics(
  watched: WatchedNode,
  settings: CurrentSettings,
  context: WatchContext,
  ports: WatchdogPorts,
) {
  const { node, components } = watched;
  const { network, now, trust } = context;
  const { vault, gauges, journal } = ports;
  const signed = await findNewestTrustedChainManifest(vault, node, trust, EPOCH);
  for await (const newest of readChainManifestsNewestFirst(vault, node)) {
    if (newest.value.seq !== signed?.value.seq)
      journal.note('found', { node, code: 'SIGNATURE_WRONG', text: newest.key });
    break;
  }
  const findings: Finding[] =
    signed === undefined ? [] : await findDamagedRecordsAndMissingFiles(vault, node, signed.value.records);
  const age = computeRpoAgeSeconds(settings, signed && (await readRecoveryPoint(vault, signed.value)), now);
  if (age !== undefined) {
    const scaledAge = (age * watched.everySeconds) / getIntervalSeconds(settings);
    for (const component of components) gauges.set('RpoAge', scaledAge, { network, node, component });
  }
  for (const { level, code, text } of findings) journal.note('found', { node, level, code, text });
  journal.note('newest of the history', { node, seq: signed?.value.seq ?? 0, proof: getWorstFindingStatus(findings) });
  gauges.set('Damages', findings.length, { network, node });
  const replaced = await findRecentFinalBlockReplacement(vault, node, now);
  if (replaced !== undefined)
    journal.note('found', { node, code: 'BLOCKS_REPLACED', text: describeReplacedFinalBlocks(replaced) });
  gauges.set('Replacements', replaced === undefined ? 0 : 1, { network, node });
  // `Unproven` and `OrderViolations` apply only to backup sets. A chain reports 0: export verifies each block.
  gauges.set('Unproven', 0, { network, node });
  gauges.set('OrderViolations', 0, { network, node });
}

/**
 * Returns the seconds since the recovery point or the last settings change, whichever is later. Returns 0 if the
 * chain's backups are disabled, and undefined if neither time is known.
 */
function computeRpoAgeSeconds(
  { enabled, since }: CurrentSettings,
  recoveryPoint: string | undefined,
  now: Date,
): number | undefined {
  if (!enabled) return 0;
  const from = [recoveryPoint, since].flatMap((each) => (typeof each === 'string' ? [Date.parse(each)] : []));
  return from.length === 0 ? undefined : Math.max(0, now.getTime() - Math.max(...from)) / 1000;
}

async function findDamagedRecordsAndMissingFiles(
  vault: Vault,
  node: string,
  records: readonly { readonly key: string; readonly sha256: string }[],
) {
  const findings: Finding[] = [];
  for (const { key, sha256 } of records) {
    const record = await readOrAddFinding(findings, key, () => readDocument(vault, key, ChainRecord));
    if (record?.sha256 !== sha256) {
      findings.push(createViolation('RECORD_CHANGED', key, `${key} is missing or has changed since it was sealed`));
      continue;
    }
    const { name, size } = record.value.file;
    const file = getChainFileKey(node, name);
    const stored = await vault.stat(file);
    if (stored?.size !== size)
      findings.push(createViolation('ARTIFACT_MISSING', file, `${file} is missing or incomplete`));
  }
  return findings;
}

export const getConsensusStallFlag = ({ lease }: NewestAttempt): number =>
  lease?.state === 'failed' && lease.error?.name === 'ConsensusStalled' ? 1 : 0;
