import { createReadStream } from 'node:fs';
import type { ChainRecord } from '../../../../core/chain/chain.ts';
import type { HeaderFindings } from '../../../../core/chain/genesis-check.ts';
import { MAX_JSON_FILE_BYTES } from '../../../../core/parsing/input-limits.ts';
import { isOlderVersion } from '../../../../core/parsing/versions.ts';
import type { SavedBlocks } from '../../../../core/restore/chain-plan.ts';
import type { Vault } from '../../../../core/vault.ts';
import { readTextFile } from '../../../../io/system/text-file.ts';
import type { Client } from '../../../../protocols/ethereum/clients.ts';
import type { Correction } from '../../../../protocols/ethereum/genesis/correct.ts';
import { createHeaderObserver, observeBlocks } from '../../../../protocols/ethereum/genesis/observe.ts';
import { readGenesisRules } from '../../../../protocols/ethereum/genesis/rules.ts';
import {
  assessGenesis,
  type GenesisAssessment,
  toPartialVerdict,
} from '../../../../protocols/ethereum/genesis/verdict.ts';
import { FIRST_BESU_WITH_TIMED_TRANSITIONS } from '../../../../protocols/ethereum/restore/besu-versions.ts';
import { readGenesisCheck } from '../../../../vault/chain/genesis-checks.ts';
import { type ObservedChain, readHeaderFindings, scanHeaders } from '../../../../vault/chain/header-findings.ts';
import type { BaseContext } from '../../../shared/context.ts';

/** The blocks that a restore imports. */
export interface ImportedBlocks {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  readonly records: readonly ChainRecord[];
  readonly saved?: SavedBlocks | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly report?: BaseContext['report'] | undefined;
}

/** A recovery from stored state must not wait until a history of years has been read. */
const SCAN_MS = 2 * 60_000;

/**
 * Compares a genesis file with the headers, for a plan and for an import. Undefined if the chain has no rules that
 * headers show, or if the file cannot be read here.
 */
export async function assessGenesisFile(
  client: Client,
  file: string,
  blocks: ImportedBlocks,
): Promise<GenesisAssessment | undefined> {
  const rules = readGenesisRules(client, await readTextFile(file, MAX_JSON_FILE_BYTES).catch(() => ''));
  const last = blocks.records.at(-1);
  if (rules === undefined || last === undefined) return undefined;

  const found = await findHeaderFindings({ vault: blocks.vault, node: last.node, rules }, last, blocks);
  if (typeof found === 'number') return { verdict: toPartialVerdict(found) };

  const observer = createHeaderObserver(rules.schedule, found);
  if (blocks.saved !== undefined) await observeBlocks(createReadStream(blocks.saved.file), observer);
  return assessGenesis(rules.text, rules.schedule, observer.getFindings());
}

/**
 * Takes what the backups have found, which a second vault has only as the signed record. For a member's copy or another
 * genesis, it reads the files. Resolves to the first unchecked block if it cannot read them all.
 */
async function findHeaderFindings(
  chain: ObservedChain,
  { end }: ChainRecord,
  { publicKeys, records, signal, report }: ImportedBlocks,
): Promise<HeaderFindings | number> {
  const stored = await readHeaderFindings(chain, end.hash);
  if (stored !== undefined) return stored;

  const check = await readGenesisCheck(chain.vault, chain.node, { publicKeys });
  if (check?.rules === chain.rules.digest && check.findings !== undefined) return check.findings;

  const deadline = performance.now() + SCAN_MS;
  const { findings, next } = await scanHeaders(chain, records, {
    hasTime: () => performance.now() < deadline,
    onFile(record) {
      signal?.throwIfAborted();
      report?.({ type: 'detail', message: `the genesis is compared with the blocks up to ${record.end.number}` });
    },
  });
  return findings !== undefined && next > end.number ? findings : next;
}

export const describeChanges = ({ changes }: Correction): string => changes.join('; ');

interface GenesisFiles {
  readonly original: string | undefined;
  readonly corrected: string | undefined;
}

/** Whether the nodes should replace their genesis. `version` is that of the network's client. */
export function isCorrectionForNodes(correction: Correction, version: string | undefined): boolean {
  const isTooOld = version !== undefined && isOlderVersion(version, FIRST_BESU_WITH_TIMED_TRANSITIONS);
  return !correction.isOutdated && !correction.isOnlyForImport && !(correction.usesTime && isTooOld);
}

/** What a plan says about the genesis: why it does not import, what was changed, and which one the nodes should use. */
export function explainAssessment(
  { verdict, correction }: GenesisAssessment,
  files: GenesisFiles,
  network: { readonly client: Client; readonly version: string | undefined },
): string[] {
  if (verdict.outcome === 'fits') return [];

  const text = `${verdict.text.charAt(0).toUpperCase()}${verdict.text.slice(1)}.`;
  if (verdict.outcome === 'unchecked') return [`${text} Only the import shows whether the genesis is right.`];
  if (correction === undefined)
    return [
      `${text} The headers do not determine a correction. Plan again with --genesis FILE: the genesis under which the nodes made these blocks.`,
    ];

  const changed = `The import uses the corrected genesis ${files.corrected}, in which ${describeChanges(correction)}.`;
  return [text, changed, adviseNodes(correction, files, network)];
}

function adviseNodes(
  correction: Correction,
  { original, corrected }: GenesisFiles,
  { client, version }: { readonly client: Client; readonly version: string | undefined },
): string {
  if (correction.isOutdated)
    return 'Get the genesis that the nodes run with now, and plan again with --genesis FILE. With any other, a restored node may refuse the network’s next blocks.';
  if (correction.isOnlyForImport)
    return `Run the nodes with ${original}, because the corrected genesis changes the period of new blocks too. A new node cannot sync from block 0, so restore it from the backup.`;
  if (!isCorrectionForNodes(correction, version))
    return `Run the nodes with ${original}, because Besu ${version} does not follow a transition by time when it makes blocks. Switch to ${corrected} after the upgrade to ${FIRST_BESU_WITH_TIMED_TRANSITIONS} or later.`;

  const rollout =
    client === 'besu'
      ? 'The rules for new blocks are the same, so the nodes can switch one at a time'
      : 'The rules for new blocks are the same, so nodes that have kept their data need no change';
  return `Run the nodes with ${corrected}, and make it \`restore.genesis\`. ${rollout}. A new node needs it to sync from block 0.`;
}
