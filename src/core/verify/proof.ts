import type { Sha256 } from '../names.ts';
import type { Json } from '../parsing/json.ts';
import type { EndReceipt, RunIdentity, StartReceipt } from '../sets/receipts.ts';
import type { FindingJson, Status } from './verify-report.ts';

export type Finding = Json<typeof FindingJson>;

interface HashedReceipt<T> {
  readonly value: T;
  readonly sha256: Sha256;
}

export interface ReceiptPair {
  readonly start: HashedReceipt<StartReceipt> | undefined;
  readonly end: HashedReceipt<EndReceipt> | undefined;
}

const defineFinding =
  (level: Finding['level']) =>
  (code: string, about: string, text: string): Finding => ({ level, code, about, text });

export const createViolation = defineFinding('violation');
export const createUnknownFinding = defineFinding('unknown');
export const createNote = defineFinding('note');

/**
 * Verifies the order of one run from its receipts alone, without trusting clocks. A start receipt that cites the digest
 * of a finished receipt was written after that capture had ended, because nobody can know the digest earlier.
 * `predecessors`: for each component, all components that the protocol captures before it.
 */
export function verifyCaptureOrder(
  run: RunIdentity,
  predecessors: Readonly<Record<string, readonly string[]>>,
  receipts: ReadonlyMap<string, ReceiptPair>,
): Finding[] {
  return Object.entries(predecessors).flatMap(([component, before]) => {
    const pair = receipts.get(component);
    if (pair?.start === undefined)
      return [createViolation('RECEIPT_MISSING', component, `${component} has no start receipt`)];
    if (pair.end === undefined)
      return [createViolation('RECEIPT_MISSING', component, `${component} has no end receipt`)];
    return [
      ...verifyReceiptPair(run, component, pair.start, pair.end),
      ...before.flatMap((predecessor) =>
        verifyPredecessorReference(component, pair.start, predecessor, receipts.get(predecessor)),
      ),
    ];
  });
}

function verifyReceiptPair(
  run: RunIdentity,
  component: string,
  start: HashedReceipt<StartReceipt>,
  end: HashedReceipt<EndReceipt>,
): Finding[] {
  const found: Finding[] = [];
  for (const [half, { value }] of Object.entries({ start, end })) {
    const foreign = (['network', 'node', 'slot', 'fence'] as const).filter((field) => value[field] !== run[field]);
    if (value.component !== component || foreign.length > 0) {
      const what = `the ${half} receipt of ${component} belongs to ${value.component} of ${value.node}, backup for ${value.slot}`;
      found.push(createViolation('RECEIPT_FOREIGN', component, `${what}, attempt ${value.fence}`));
    }
  }
  if (end.value.start !== start.sha256) {
    found.push(
      createViolation('RECEIPT_UNLINKED', component, `the end receipt of ${component} refers to another start receipt`),
    );
  }
  return found;
}

function verifyPredecessorReference(
  component: string,
  start: HashedReceipt<StartReceipt> | undefined,
  predecessor: string,
  predecessorReceipts: ReceiptPair | undefined,
): Finding[] {
  const cited = start?.value.predecessors.find((entry) => entry.component === predecessor);
  if (cited === undefined) {
    const text = `${component} started without proof that ${predecessor} had ended`;
    return [createViolation('ORDER_VIOLATED', component, text)];
  }
  if (predecessorReceipts?.end === undefined || cited.end === predecessorReceipts.end.sha256) return [];
  const text = `${component} refers to a receipt of ${predecessor} that is not the one in this backup`;
  return [createViolation('ORDER_VIOLATED', component, text)];
}

/** Returns the most severe status of the findings: `violated`, then `unknown`, then `proven`. Notes are ignored. */
export function getWorstFindingStatus(findings: readonly Finding[]): Status {
  if (findings.some(({ level }) => level === 'violation')) return 'violated';
  return findings.some(({ level }) => level === 'unknown') ? 'unknown' : 'proven';
}

/** Limits repeated findings: with a missing key, or during a copy, thousands of documents produce the same one. */
const MAX_FINDINGS_PER_CODE = 3;

/** Collects findings, and keeps only a few for each code. */
export interface FindingCollector {
  readonly add: (findings: readonly Finding[]) => void;
  readonly list: () => Finding[];
}

export function createCappedFindingCollector(): FindingCollector {
  const kept: Finding[] = [];
  const counts = new Map<string, number>();
  const add = (findings: readonly Finding[]) => {
    for (const finding of findings) {
      const count = (counts.get(finding.code) ?? 0) + 1;
      counts.set(finding.code, count);
      if (count <= MAX_FINDINGS_PER_CODE) kept.push(finding);
    }
  };
  const list = () =>
    kept.map((finding, at) => {
      const more = (counts.get(finding.code) ?? 0) - MAX_FINDINGS_PER_CODE;
      const isLast = kept.findLastIndex(({ code }) => code === finding.code) === at;
      return more <= 0 || !isLast ? finding : { ...finding, text: `${finding.text} (and ${more} more like it)` };
    });
  return { add, list };
}

/** Findings about one file of a backup that no key, config or clock of the verifier can cause. */
export const FILE_CODES = /^(?:ARTIFACT_(?:MISSING|CUT)|RECEIPT_(?:MISSING|CHANGED)|BYTES_CHANGED|DUMP_DAMAGED)$/;
