import { canonicalBytes } from '../../core/canonical.ts';
import {
  ChainAgreement,
  type ChainManifest,
  type ChainRecord,
  type Evidence,
  hasBftBlocks,
} from '../../core/chain/chain.ts';
import { setId } from '../../core/names.ts';
import { type Finding, violation } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { readDocument } from '../documents.ts';
import { orFinding } from '../prove-links.ts';

/** A manifest's agreement, if it is as it was sealed, and what is wrong with it. */
export interface ProvenAgreement {
  readonly agreement: ChainAgreement | undefined;
  readonly findings: readonly Finding[];
}

/** Proves that the agreement belongs to the run, and that enough validators agreed on the history's last block. */
export async function proveAgreement(vault: Vault, manifest: ChainManifest): Promise<ProvenAgreement> {
  const findings: Finding[] = [];
  const { key, sha256 } = manifest.agreement;
  const found = await orFinding(findings, key, () => readDocument(vault, key, ChainAgreement));
  if (found === undefined || found.sha256 !== sha256) {
    const text = `${key} is missing, or has changed since it was sealed`;
    return { agreement: undefined, findings: [...findings, violation('EVIDENCE_CHANGED', key, text)] };
  }
  const { value: agreement } = found;
  const wrong = (text: string) => void findings.push(violation('EVIDENCE_WRONG', key, `${key}${text}`));
  const foreign = (['network', 'node', 'slot', 'fence'] as const).filter((name) => agreement[name] !== manifest[name]);
  if (foreign.length > 0) wrong(` belongs to another run than manifest ${manifest.seq}: ${foreign.join(', ')}`);
  for (const fault of faultsOf(agreement.evidence)) wrong(`: ${fault}`);
  const { end } = agreement.evidence;
  if (manifest.head?.hash !== end.hash || manifest.head.number !== end.number) {
    wrong(` is about block ${end.number}, but the history ends with block ${manifest.head?.number ?? 'none'}`);
  }
  return { agreement, findings };
}

/**
 * Proves the evidence in a record. It is that of the run's agreement, or that of an interrupted run, whose agreement
 * nothing cites.
 */
export function proveRecordEvidence(
  key: string,
  record: ChainRecord,
  agreement: ChainAgreement | undefined,
): Finding[] {
  const { evidence, end } = record;
  if (agreement !== undefined && isSame(evidence, agreement.evidence)) return [];
  const faults = faultsOf(evidence);
  if (evidence.end.number < end.number || (evidence.end.number === end.number && evidence.end.hash !== end.hash)) {
    faults.push(`the validators agreed on another block than ${end.number}, with which the file ends`);
  }
  return faults.map((fault) => violation('EVIDENCE_WRONG', key, `${key}: ${fault}`));
}

const isSame = (a: Evidence, b: Evidence): boolean => Buffer.compare(canonicalBytes(a), canonicalBytes(b)) === 0;

/** Each validator has one answer, and enough of them are the agreed block. */
function faultsOf({ end, answers, rule }: Evidence): string[] {
  const faults: string[] = [];
  const names = new Set<string>();
  for (const { validator } of answers) {
    if (names.has(validator)) faults.push(`${validator} answers twice`);
    names.add(validator);
  }
  const agree = answers.filter(({ number, hash, outcome }) => {
    return outcome === 'agrees' && number === end.number && hash === end.hash;
  });
  const count = new Set(agree.map(({ validator }) => validator)).size;
  const needed = rule === 'all' ? names.size : rule;
  if (count < needed) faults.push(`${count} of ${needed} validators agree on block ${end.number}`);
  return faults;
}

/** Tells from which manifest on a validator was no longer asked. Only the configuration says who the validators are. */
export function noteLeftOut(about: string, before: ChainAgreement | undefined, now: ChainAgreement): Finding[] {
  const names = new Set(now.evidence.answers.map(({ validator }) => validator));
  const gone = new Set(before?.evidence.answers.map(({ validator }) => validator).filter((name) => !names.has(name)));
  if (gone.size === 0) return [];
  const text = `from ${about} on, no answer of ${[...gone].join(', ')} is recorded: ask the operator why`;
  return [{ level: 'note', code: 'VALIDATOR_LEFT_OUT', about, text }];
}

/** Notes a manifest that takes committed blocks out of the chain. `left`: the records that it marks. */
export function noteReplaced({ node, seq }: ChainManifest, left: readonly ChainRecord[]): Finding[] {
  const last = left.findLast(hasBftBlocks);
  if (last === undefined) return [];
  const about = setId(node, seq);
  const text = `with ${about}, final blocks up to ${last.end.number} were replaced; ${setId(node, seq - 1)} has the earlier branch`;
  return [{ level: 'note', code: 'BLOCKS_REPLACED', about, text }];
}
