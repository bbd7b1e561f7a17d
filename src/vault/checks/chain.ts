import { type ChainManifest, ChainRecord, HistoryDamaged, hasReachedFilesPerRunLimit } from '#core/chain/chain.ts';
import { rulesOutRestore } from '#core/chain/genesis-check.ts';
import { getRecoveryPointTime } from '#core/chain/observations.ts';
import { formatSetId } from '#core/names.ts';
import { listChainFaults } from '#core/restore/faults.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { toColdFindings } from '../access/cold.ts';
import { findCitedGenesisDamage } from '../chain/cited-genesis.ts';
import { readHistory } from '../chain/history.ts';
import { CHAIN_FILE, listChainFiles } from '../chain/listings.ts';
import { readChainManifestsNewestFirst } from '../chain/newest-history.ts';
import { readAgreementTime, readObservations } from '../chain/observations.ts';
import { findChainStandstill } from '../chain/standstill.ts';
import { type ChainState, readChainState } from '../chain/state.ts';
import { verifyAgreement } from '../chain/verify-evidence.ts';
import { verifySize } from '../files/verify-files.ts';
import {
  getChainFileKey,
  getChainManifestKey,
  getChainManifestsPrefix,
  getChainPrefix,
  getRecordsPrefix,
} from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import { findNewestNumber, toLog } from '../logs/numbered.ts';
import { isSignedByTrustedKey } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { explainNeedOfTest, type GenesisFacts, judgeGenesis, readGenesisFacts } from './genesis.ts';
import type { InspectorPorts, NodeBackups, VaultCheckPorts } from './ports.ts';

/** The name of a chain's only component in metrics. */
export const CHAIN_COMPONENT = 'history';

/** A chain can be restored only from genesis on, so every file counts, not only the newest. */
export async function readChainBackups(node: string, ports: InspectorPorts): Promise<NodeBackups> {
  const { vault, now } = ports;
  const trust = await ports.readTrust();
  const findings: Finding[] = [];
  const findNewestSigned = async (accepts = (_: ChainManifest) => true) => {
    for await (const manifest of readChainManifestsNewestFirst(vault, node))
      if (accepts(manifest.value) && (await isSignedByTrustedKey(vault, trust, manifest))) return manifest;
    return undefined;
  };
  const signed = await findNewestSigned();
  const newestSeq = await findNewestNumber(vault, toLog(getChainManifestsPrefix(node)), signed?.value.seq);
  if (newestSeq === 0) return { rejections: [] };
  if (newestSeq !== signed?.value.seq) {
    const key = getChainManifestKey(node, newestSeq);
    findings.push(createViolation('SIGNATURE_WRONG', key, `${key} is damaged, or not signed by a trusted key`));
  }
  const archived: string[] = [];
  const damage =
    signed === undefined ? findings : await findChainDamage(ports, signed.value, archived).catch(toColdFindings);
  const id = formatSetId(node, signed?.value.seq ?? newestSeq);
  const [evidence, genesisFacts] = await Promise.all([
    ports.readEvidence({ name: node }),
    readGenesisFacts(vault, node, trust),
  ]);
  const newest = {
    id: formatSetId(node, newestSeq),
    sealedAt: signed && new Date(signed.value.sealedAt),
    findings: [...new Set([...findings, ...damage, ...(signed ? listUnusableCheck(node, genesisFacts) : [])])],
  };
  const faults = listChainFaults(evidence, damage, archived);
  if (signed === undefined || faults.length > 0)
    return { newest, rejections: faults.map(({ cause, text }) => ({ cause, text: `${id}: ${text}` })) };

  const genesis = judgeGenesis(genesisFacts, evidence);
  const needsTest = explainNeedOfTest(genesisFacts, genesis);
  if (genesis !== undefined && rulesOutRestore(genesis))
    return { newest, rejections: [{ cause: 'genesis', text: `${id}: ${genesis.text}` }] };

  const { head } = signed.value;
  const isCredible = ({ sealedAt }: ChainManifest) => !isInFuture(new Date(sealedAt), now);
  const dated = isCredible(signed.value) ? signed : await findNewestSigned(isCredible);
  const run = dated && (await readRunTimes(vault, dated.value));
  return {
    newest,
    usable: {
      id,
      ...(head && { head: head.number }),
      capturedAt: new Map(run && [[CHAIN_COMPONENT, run.recoveryPoint]]),
      ...(run && { runSeconds: run.seconds }),
      ...(needsTest !== undefined && { needsTest }),
    },
    genesis,
    ruleChange: genesisFacts.untestedChange,
    rejections: [],
    standstill: await findChainStandstill(vault, signed.value, ports.readChainState),
    isCatchingUp: hasReachedFilesPerRunLimit(signed.value),
  };
}

function listUnusableCheck(node: string, { unusableKey: key }: GenesisFacts): Finding[] {
  if (key === undefined) return [];

  const text = `${key} cannot be read or trusted, so the genesis may not fit the blocks. \`ledgerhold backup --node ${node}\` compares them again`;
  return [createUnknownFinding('GENESIS_CHECK_UNUSABLE', key, text)];
}

/** `seconds`: how long the export took, after the run had chosen its last block. */
async function readRunTimes(
  vault: VaultCheckPorts['vault'],
  manifest: ChainManifest,
): Promise<{ readonly recoveryPoint: Date; readonly seconds: number }> {
  const [agreedAt, { backlog }] = await Promise.all([
    readAgreementTime(vault, manifest),
    readObservations(vault, manifest),
  ]);
  const seconds = (Date.parse(manifest.sealedAt) - Date.parse(agreedAt)) / 1000;
  return { recoveryPoint: new Date(getRecoveryPointTime(agreedAt, backlog)), seconds };
}

/** A caller that keeps a state between its checks keeps the listing of its files too. */
const listings = new WeakMap<ChainState, Awaited<ReturnType<typeof listChainFiles>>>();

/** Reads the documents of the newest run, and a summary of the older ones. Files are only listed: `verify` reads them. */
async function findChainDamage(
  ports: VaultCheckPorts,
  manifest: ChainManifest,
  archived: string[],
): Promise<Finding[]> {
  const { vault } = ports;
  const { node, records } = manifest;
  const findings = [...(await verifyAgreement(vault, manifest)).findings];
  findings.push(...(await findCitedGenesisDamage(vault, await ports.readTrust(), manifest)));
  // Before the files, because a run stores a file before its record.
  const state = await readStateOrDamage(ports, manifest);
  const listed = typeof state === 'string' ? undefined : state;
  const listing = (listed && listings.get(listed)) ?? (await listChainFiles(vault, node));
  if (listed) listings.set(listed, listing);
  const { sizes } = listing;
  for (const key of listing.archived) archived.push(key);
  for (const { key, sha256 } of records) {
    const record = await readOrAddFinding(findings, key, () => readDocument(vault, key, ChainRecord));
    if (record?.sha256 === sha256) {
      const { name, size } = record.value.file;
      findings.push(...verifySize({ key: getChainFileKey(node, name), size }, sizes));
    } else if (!findings.some((finding) => isColdFinding(finding) && finding.about === key))
      findings.push(createViolation('RECORD_CHANGED', key, `${key} is missing or has changed since it was stored`));
  }
  if (findings.length > 0) return findings;
  const toFindings = (damage: string | undefined) =>
    damage === undefined ? [] : [createViolation('DOCUMENT_DAMAGED', getChainPrefix(node), damage)];
  if (typeof state === 'string') return toFindings(state);
  const files = state.recordKeys
    .map((key) => getChainFileKey(node, key.slice(getRecordsPrefix(node).length, -'.json'.length)))
    .filter((key) => CHAIN_FILE.test(key));
  const fileSizes = files.flatMap((key) => sizes.get(key) ?? []);
  const missing = files.filter((key) => !sizes.has(key));
  // With enough files left, the missing one may be of a record that no manifest cites, as after a killed catch-up.
  const isInDoubt = missing.length > 0 && fileSizes.length >= state.files + state.orphaned;
  const [lost] = isInDoubt ? await omitUncitedFiles(vault, node, missing) : missing;
  if (lost !== undefined) return [createViolation('ARTIFACT_MISSING', lost, `${lost} is missing`)];
  return toFindings(describeSizeMismatch(node, state, fileSizes));
}

async function omitUncitedFiles(vault: Vault, node: string, keys: readonly string[]): Promise<string[]> {
  const { entries } = await readHistory(vault, node);
  return entries.map(({ record }) => getChainFileKey(node, record.value.file.name)).filter((key) => keys.includes(key));
}

/** Resolves to a state that includes the manifest, or to a description of the damage to the history. */
async function readStateOrDamage(ports: VaultCheckPorts, { node, seq }: ChainManifest) {
  try {
    const shared = await ports.readChainState?.(node);
    // The manifest may have been sealed after the shared state was read.
    const state = shared?.head && shared.head.value.seq >= seq ? shared : await readChainState(ports.vault, node);
    const lastSeq = state.head?.value.seq ?? 0;
    return lastSeq < seq ? `${getChainManifestKey(node, lastSeq + 1)} is missing` : state;
  } catch (error) {
    if (error instanceof HistoryDamaged || error instanceof ChainDamaged) return error.message;
    throw error;
  }
}

function describeSizeMismatch(node: string, { files, bytes }: ChainState, fileSizes: readonly number[]) {
  const stored = fileSizes.reduce((sum, size) => sum + size, 0);
  // Files that the chain has left, or that no run has sealed yet, only add to the sum.
  const isWrong = fileSizes.length === files ? stored !== bytes : fileSizes.length > files && stored < bytes;
  return isWrong ? `the files of ${node} have ${stored} bytes, but ${bytes} were stored` : undefined;
}
