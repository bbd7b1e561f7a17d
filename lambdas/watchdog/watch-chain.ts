import { ChainRecord } from '../../src/core/chain/chain.ts';
import { describeReplacement } from '../../src/core/chain/observations.ts';
import { type CurrentSettings, everySecondsOf } from '../../src/core/chain/settings.ts';
import { type Finding, statusOf, violation } from '../../src/core/proof.ts';
import type { Vault } from '../../src/core/vault.ts';
import { newestManifests, newestSigned } from '../../src/vault/chain/newest-history.ts';
import { findRecentReplacement, readRecoveryPoint } from '../../src/vault/chain/observations.ts';
import { readDocument } from '../../src/vault/documents.ts';
import { chainFileKey } from '../../src/vault/layout.ts';
import { orFinding } from '../../src/vault/prove-links.ts';
import type { NewestAttempt } from '../../src/vault/sets/newest-attempt.ts';
import type { WatchedNode } from './contract.ts';
import type { WatchdogPorts } from './run.ts';
import type { Turn } from './watch-node.ts';

const BEGINNING = new Date(0);

/** Measures a chain's RPO by its newest signed manifest, whether its files are there, and replaced final blocks. */
export async function measureHistory(
  watched: WatchedNode,
  settings: CurrentSettings,
  turn: Turn,
  ports: WatchdogPorts,
) {
  const { node, components } = watched;
  const { network, now, trust } = turn;
  const { vault, gauges, journal } = ports;
  const signed = await newestSigned(vault, node, trust, BEGINNING);
  for await (const newest of newestManifests(vault, node)) {
    if (newest.value.seq !== signed?.value.seq)
      journal.note('found', { node, code: 'SIGNATURE_WRONG', text: newest.key });
    break;
  }
  const findings: Finding[] = signed === undefined ? [] : await missing(vault, node, signed.value.records);
  const age = ageBy(settings, signed && (await readRecoveryPoint(vault, signed.value)), now);
  if (age !== undefined) {
    const inProportion = (age * watched.everySeconds) / everySecondsOf(settings);
    for (const component of components) gauges.set('RpoAge', inProportion, { network, node, component });
  }
  for (const { level, code, text } of findings) journal.note('found', { node, level, code, text });
  journal.note('newest of the history', { node, seq: signed?.value.seq ?? 0, proof: statusOf(findings) });
  gauges.set('Damages', findings.length, { network, node });
  const replaced = await findRecentReplacement(vault, node, now);
  if (replaced !== undefined)
    journal.note('found', { node, code: 'BLOCKS_REPLACED', text: describeReplacement(replaced) });
  gauges.set('Replacements', replaced === undefined ? 0 : 1, { network, node });
  // A chain's blocks were verified one by one. These two metrics are about sets.
  gauges.set('Unproven', 0, { network, node });
  gauges.set('OrderViolations', 0, { network, node });
}

/**
 * The age in seconds. 0 if the chain is switched off. After a change of its settings, the age counts from the change.
 * Undefined if there is nothing to measure.
 */
function ageBy({ enabled, since }: CurrentSettings, recoveryPoint: string | undefined, now: Date): number | undefined {
  if (!enabled) return 0;
  const from = [recoveryPoint, since].flatMap((each) => (typeof each === 'string' ? [Date.parse(each)] : []));
  return from.length === 0 ? undefined : Math.max(0, now.getTime() - Math.max(...from)) / 1000;
}

async function missing(
  vault: Vault,
  node: string,
  records: readonly { readonly key: string; readonly sha256: string }[],
) {
  const findings: Finding[] = [];
  for (const { key, sha256 } of records) {
    const record = await orFinding(findings, key, () => readDocument(vault, key, ChainRecord));
    if (record?.sha256 !== sha256) {
      findings.push(violation('RECORD_CHANGED', key, `${key} is missing or has changed since it was sealed`));
      continue;
    }
    const { name, size } = record.value.file;
    const file = chainFileKey(node, name);
    const there = await vault.stat(file);
    if (there?.size !== size) findings.push(violation('ARTIFACT_MISSING', file, `${file} is missing or incomplete`));
  }
  return findings;
}

export const stalled = ({ lease }: NewestAttempt): number =>
  lease?.state === 'failed' && lease.error?.name === 'ConsensusStalled' ? 1 : 0;
