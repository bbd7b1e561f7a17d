import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { BlockFile } from '#core/chain/chain.ts';
import { type GenesisVerdict, HeaderFindings } from '#core/chain/genesis-check.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { isOlderVersion } from '#core/parsing/versions.ts';
import type { SavedBlocks } from '#core/restore/chain-plan.ts';
import type { Vault } from '#core/vault.ts';
import { writeFileAtomically } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import type { Correction } from '#protocols/ethereum/genesis/correct.ts';
import { createHeaderObserver, observeBlocks } from '#protocols/ethereum/genesis/observe.ts';
import { readGenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import { assessGenesis, type GenesisAssessment } from '#protocols/ethereum/genesis/verdict.ts';
import { FIRST_BESU_WITH_TIMED_TRANSITIONS } from '#protocols/ethereum/restore/besu-versions.ts';
import { readGenesisCheck } from '#vault/chain/genesis-checks.ts';
import { type ObservedChain, readHeaderFindings, scanHeaders } from '#vault/chain/header-findings.ts';
import type { ChainClient } from './client.ts';
import { createImportProgress } from './progress.ts';

/** The blocks that a restore imports. */
export interface ImportedBlocks {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  readonly records: readonly BlockFile[];
  readonly saved?: SavedBlocks | undefined;
}

const NOT_COMPARED: GenesisVerdict = { outcome: 'unchecked', text: 'this genesis is not checked against the blocks' };

/**
 * Compares a genesis file with what the backups have found in the headers, and reads no stored block. Undefined if the
 * chain has no rules that headers show, or if the file cannot be read here.
 */
export async function assessGenesisFile(
  client: Client,
  file: string,
  blocks: ImportedBlocks,
): Promise<GenesisAssessment | undefined> {
  const chain = await openObservedChain(client, file, blocks);
  if (chain === undefined) return undefined;

  const findings = await readBackupFindings(chain, blocks);
  return findings === undefined ? { verdict: NOT_COMPARED } : assessWithSavedBlocks(chain, findings, blocks);
}

/** For an import whose client has refused a block. Reads the headers, unless a backup has done so for these rules. */
export async function findCorrectionInHeaders(job: ScanningImport, file: string): Promise<Correction | undefined> {
  const chain = await openObservedChain(job.client, file, job);
  if (chain === undefined) return undefined;

  const findings = (await readBackupFindings(chain, job)) ?? (await readAllHeaders(chain, job));
  return findings && (await assessWithSavedBlocks(chain, findings, job)).correction;
}

async function openObservedChain(
  client: Client,
  file: string,
  { vault, records }: ImportedBlocks,
): Promise<ObservedChain | undefined> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the client reports a genesis that cannot be read
  const rules = readGenesisRules(client, await readTextFile(file, MAX_JSON_FILE_BYTES).catch(() => ''));
  const node = records.at(-1)?.node;
  return rules === undefined || node === undefined ? undefined : { vault, node, rules };
}

/** A second vault has the findings only as the signed record, and a member's copy has none. */
async function readBackupFindings(
  chain: ObservedChain,
  { publicKeys, records }: ImportedBlocks,
): Promise<HeaderFindings | undefined> {
  const end = records.at(-1)?.end;
  const stored = end && (await readHeaderFindings(chain, end.hash));
  if (stored !== undefined) return stored;

  const check = await readGenesisCheck(chain.vault, chain.node, { publicKeys });
  return check?.rules === chain.rules.digest ? check.findings : undefined;
}

async function assessWithSavedBlocks(
  { vault, node, rules }: ObservedChain,
  findings: HeaderFindings,
  { saved, publicKeys }: ImportedBlocks,
): Promise<GenesisAssessment> {
  const observer = createHeaderObserver(rules.schedule, findings);
  if (saved !== undefined) await observeBlocks(createReadStream(saved.file), observer);
  return assessGenesis(rules, observer.getFindings(), await readGenesisCheck(vault, node, { publicKeys }));
}

type ScanningImport = ImportedBlocks & Pick<ChainClient, 'client' | 'work' | 'signal' | 'report'>;

/** The findings up to the block with this hash. */
const KeptFindings = z.object({ rules: z.string(), hash: z.string(), findings: HeaderFindings });

/** Keeps its findings in the temporary folder, so that a repeated restore continues. It ends early at a damaged file. */
async function readAllHeaders(
  chain: ObservedChain,
  { records, work, signal, report }: ScanningImport,
): Promise<HeaderFindings | undefined> {
  const file = join(work, 'header-findings.json');
  const rules = chain.rules.digest;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the headers are then read again
  const kept = KeptFindings.safeParse(tryParseJson(await readFile(file, 'utf8').catch(() => ''))).data;

  const to = records.at(-1)?.end.number ?? 0;
  const show = (message: string) => report?.({ type: 'progress', message });
  const onBlock = createImportProgress({ from: 0, to }, (message) => show(`reading the headers: ${message}`));
  show(`the headers up to block ${to} are read, to find a corrected genesis`);

  const { findings } = await scanHeaders(chain, records, {
    hasTime: () => true,
    readKept: async ({ hash }) => (kept?.rules === rules && kept.hash === hash ? kept.findings : undefined),
    async onFile({ end }, found) {
      await writeFileAtomically(file, JSON.stringify({ rules, hash: end.hash, findings: found }));
      signal?.throwIfAborted();
      onBlock(end.number);
    },
  });
  return findings;
}

export const describeChanges = ({ changes }: Correction): string => changes.join('; ');

interface GenesisFiles {
  readonly original: string | undefined;
  readonly corrected: string | undefined;
}

/** Whether the nodes should replace their genesis. `version` is that of the network's client. */
export function isCorrectionForNodes(correction: Correction, version: string | undefined): boolean {
  const isTooOld = version !== undefined && isOlderVersion(version, FIRST_BESU_WITH_TIMED_TRANSITIONS);
  const { isOutdated, isUnconfirmed, isOnlyForImport } = correction;
  return !isOutdated && !isUnconfirmed && !isOnlyForImport && !(correction.usesTime && isTooOld);
}

/** What a plan says about the genesis: why it does not import, what was changed, and which one the nodes should use. */
export function explainAssessment(
  { verdict, correction }: GenesisAssessment,
  files: GenesisFiles,
  network: { readonly client: Client; readonly version: string | undefined },
): string[] {
  if (verdict.outcome === 'fits') return [];

  const text = `${verdict.text.charAt(0).toUpperCase()}${verdict.text.slice(1)}.`;
  if (verdict.outcome === 'unchecked')
    return [
      `${text} If the client refuses a block, the restore tries the other stored versions of the genesis, and a corrected one.`,
    ];
  if (correction === undefined)
    return [
      `${text} The headers do not determine a correction. The restore tries the other stored versions of the genesis. If there are none, plan again with --genesis FILE: the genesis under which the nodes made these blocks.`,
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
  if (correction.isUnconfirmed)
    return `Run the nodes with ${original}, if that is the genesis that they have now. The corrected one is only for the import, because no recent blocks with transactions confirm its rules.`;
  if (!isCorrectionForNodes(correction, version))
    return `Run the nodes with ${original}, because Besu ${version} does not follow a transition by time when it makes blocks. Switch to ${corrected} after the upgrade to ${FIRST_BESU_WITH_TIMED_TRANSITIONS} or later.`;

  const rollout =
    client === 'besu'
      ? 'The rules for new blocks are the same, so the nodes can switch one at a time'
      : 'The rules for new blocks are the same, so nodes that have kept their data need no change';
  return `Run the nodes with ${corrected}, and make it \`restore.genesis\`. ${rollout}. A new node needs it to sync from block 0.`;
}
