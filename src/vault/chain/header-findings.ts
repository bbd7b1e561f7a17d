import { toCanonicalBytes } from '#core/canonical.ts';
import type { BlockFile, BlockRef } from '#core/chain/chain.ts';
import { type HeaderFindings, StoredHeaderFindings } from '#core/chain/genesis-check.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createHeaderObserver, observeBlocks } from '#protocols/ethereum/genesis/observe.ts';
import { type GenesisRules, readGenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import { isSameUpTo } from '#protocols/ethereum/genesis/schedule.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { getValidatorStateKey } from '../layout/layout.ts';
import { putDocumentIfAbsent, readIfIntact } from '../logs/documents.ts';
import { openChainFile } from './file.ts';
import { createRecentRulesReader } from './recent-genesis.ts';

export interface ObservedChain {
  readonly vault: Vault;
  readonly node: string;
  readonly rules: GenesisRules;
}

/**
 * The findings from block 0 up to the block with this hash, if a backup has stored them for these rules, or for earlier
 * ones that differ only for later blocks.
 */
export async function readHeaderFindings(chain: ObservedChain, blockHash: string): Promise<HeaderFindings | undefined> {
  const own = await readStoredFindings(chain, blockHash, chain.rules);
  if (own !== undefined) return own;

  for (const other of await readOtherRules(chain)) {
    const findings = await readStoredFindings(chain, blockHash, other);
    if (findings?.cursor !== undefined && isSameUpTo(other.schedule, chain.rules.schedule, findings.cursor))
      return findings;
  }
  return undefined;
}

const readOtherRules = createRecentRulesReader(({ rules }: ObservedChain, text) => {
  const other = readGenesisRules(rules.schedule.client, text);
  return other?.digest === rules.digest ? undefined : other;
});

async function readStoredFindings({ vault, node }: ObservedChain, blockHash: string, rules: GenesisRules) {
  const key = getValidatorStateKey(node, blockHash, rules.digest);
  const stored = (await readIfIntact(vault, key, StoredHeaderFindings).catch(ignoreError(ColdObject)))?.value;
  return stored && stored.sha256 === sha256(toCanonicalBytes(stored.findings)) ? stored.findings : undefined;
}

export async function putHeaderFindings(
  { vault, node, rules }: ObservedChain,
  blockHash: string,
  findings: HeaderFindings,
): Promise<void> {
  const document = { format: 'ledgerhold/chain-headers/1', findings, sha256: sha256(toCanonicalBytes(findings)) };
  await putDocumentIfAbsent(vault, getValidatorStateKey(node, blockHash, rules.digest), document);
}

export interface ScanOptions {
  /** No file is begun once this returns false, except the first. */
  readonly hasTime: () => boolean;
  /** Looks up the findings that `onFile` has kept, if they are not in the vault. */
  readonly readKept?: (end: BlockRef) => Promise<HeaderFindings | undefined>;
  readonly onFile: (record: BlockFile, findings: HeaderFindings) => Promise<void> | void;
}

/**
 * Reads the headers of the files after the newest stored findings. It stops at a file that is damaged, missing or
 * archived: other checks report those. `next` is the first block that is not checked.
 */
export async function scanHeaders(
  chain: ObservedChain,
  records: readonly BlockFile[],
  { hasTime, onFile, readKept = ({ hash }) => readHeaderFindings(chain, hash) }: ScanOptions,
): Promise<{ readonly findings: HeaderFindings | undefined; readonly next: number }> {
  let findings: HeaderFindings | undefined;
  let done = records.length;
  const stored = mapLazilyInGrowingBatches(records.toReversed(), ({ end }) => readKept(end), 1);
  for await (findings of stored) {
    if (findings !== undefined) break;
    done -= 1;
  }

  for (const record of records.slice(done)) {
    const after = await scanFile(chain, record, findings).catch(ignoreError(ColdObject)).catch(ignoreViolation);
    if (after === undefined) break;

    findings = after;
    done += 1;
    await onFile(record, findings);
    if (!hasTime()) break;
  }
  return { findings, next: (records[done - 1]?.end.number ?? -1) + 1 };
}

/** The blocks were verified before they were stored, so the file's digest suffices. */
async function scanFile(
  { vault, node, rules }: ObservedChain,
  { file }: BlockFile,
  earlier: HeaderFindings | undefined,
): Promise<HeaderFindings | undefined> {
  const observer = createHeaderObserver(rules.schedule, earlier);
  const { blocks, getStoredDigest } = openChainFile(vault, node, file);
  await observeBlocks(blocks, observer);
  return getStoredDigest().sha256 === file.sha256 ? observer.getFindings() : undefined;
}
