import { isSameJson } from '#core/canonical.ts';
import {
  ChainAgreement,
  type ChainManifest,
  type ChainRecord,
  type EndEvidence,
  hasBftBlocks,
} from '#core/chain/chain.ts';
import { formatSetId } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createNote, createViolation, type Finding } from '#core/verify/proof.ts';
import { readDocument } from '../logs/documents.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';

/** The result of verifying a manifest's agreement. `agreement` is undefined if it is missing or has changed. */
export interface VerifiedAgreement {
  readonly agreement: ChainAgreement | undefined;
  readonly findings: readonly Finding[];
}

/** Verifies that the agreement belongs to the run, and that enough validators agreed on the history's last block. */
export async function verifyAgreement(vault: Vault, manifest: ChainManifest): Promise<VerifiedAgreement> {
  const findings: Finding[] = [];
  const { key, sha256 } = manifest.agreement;
  const found = await readOrAddFinding(findings, key, () => readDocument(vault, key, ChainAgreement));
  if (findings.some(isColdFinding)) return { agreement: undefined, findings };
  if (found === undefined || found.sha256 !== sha256) {
    const text = `${key} is missing, or has changed since it was stored`;
    return { agreement: undefined, findings: [...findings, createViolation('EVIDENCE_CHANGED', key, text)] };
  }
  const { value: agreement } = found;
  const addViolation = (messageSuffix: string) =>
    void findings.push(createViolation('EVIDENCE_WRONG', key, `${key}${messageSuffix}`));
  const foreign = (['network', 'node', 'slot', 'fence'] as const).filter((name) => agreement[name] !== manifest[name]);
  if (foreign.length > 0) addViolation(` belongs to another run than manifest ${manifest.seq}: ${foreign.join(', ')}`);
  for (const error of findEvidenceErrors(agreement.evidence)) addViolation(`: ${error}`);
  const { end } = agreement.evidence;
  if (manifest.head?.hash !== end.hash || manifest.head.number !== end.number) {
    addViolation(` is about block ${end.number}, but the history ends with block ${manifest.head?.number ?? 'none'}`);
  }
  return { agreement, findings };
}

/**
 * Verifies the validators' evidence in a record. The evidence comes either from this run's agreement or from an
 * interrupted run, whose agreement no manifest cites.
 */
export function verifyRecordEvidence(
  key: string,
  record: ChainRecord,
  agreement: ChainAgreement | undefined,
): Finding[] {
  const { evidence, end } = record;
  if (agreement !== undefined && isSameJson(evidence, agreement.evidence)) return [];
  const errors = findEvidenceErrors(evidence);
  if (evidence.end.number < end.number || (evidence.end.number === end.number && evidence.end.hash !== end.hash)) {
    errors.push(`the validators agreed on another block than ${end.number}, with which the file ends`);
  }
  return errors.map((error) => createViolation('EVIDENCE_WRONG', key, `${key}: ${error}`));
}

/** Checks that each validator answered once, and that enough answers name the agreed block. */
function findEvidenceErrors({ end, answers, rule }: EndEvidence): string[] {
  const errors: string[] = [];
  const names = new Set<string>();
  for (const { validator } of answers) {
    if (names.has(validator)) errors.push(`${validator} answers twice`);
    names.add(validator);
  }
  const agree = answers.filter(({ number, hash, outcome }) => {
    return outcome === 'agrees' && number === end.number && hash === end.hash;
  });
  const count = new Set(agree.map(({ validator }) => validator)).size;
  const needed = rule === 'all' ? names.size : rule;
  if (count < needed) errors.push(`${count} of ${needed} validators agree on block ${end.number}`);
  return errors;
}

/** Notes validators that the previous agreement queried and this one does not. Only the config lists validators. */
export function noteOmittedValidators(
  manifestKey: string,
  previousAgreement: ChainAgreement | undefined,
  currentAgreement: ChainAgreement,
): Finding[] {
  const names = new Set(currentAgreement.evidence.answers.map(({ validator }) => validator));
  const gone = new Set(
    previousAgreement?.evidence.answers.map(({ validator }) => validator).filter((name) => !names.has(name)),
  );
  if (gone.size === 0) return [];
  const text = `from ${manifestKey} on, no answer of ${[...gone].join(', ')} is recorded: ask the operator why`;
  return [createNote('VALIDATOR_LEFT_OUT', manifestKey, text)];
}

/** Notes a manifest that takes committed blocks out of the chain. `orphaned`: the records that it marks. */
export function noteReplacedFinalBlocks({ node, seq }: ChainManifest, orphaned: readonly ChainRecord[]): Finding[] {
  const last = orphaned.findLast(hasBftBlocks);
  if (last === undefined) return [];
  const about = formatSetId(node, seq);
  const text = `with ${about}, final blocks up to ${last.end.number} were replaced; ${formatSetId(node, seq - 1)} has the earlier branch`;
  return [createNote('BLOCKS_REPLACED', about, text)];
}
