import { isChainNode } from '../../../config/order.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import { listData } from '../../../core/kinds/kinds.ts';
import { formatSetId } from '../../../core/names.ts';
import { listFaults } from '../../../core/restore/faults.ts';
import { getIdentitiesState } from '../../../core/sets/absent-identities.ts';
import { getComponentBytes, getSetBytes } from '../../../core/sets/chunks.ts';
import { EndReceipt, StartReceipt } from '../../../core/sets/receipts.ts';
import { NoSuchKey, type Vault } from '../../../core/vault.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { readIfIntact } from '../../../vault/documents.ts';
import { getManifestKey } from '../../../vault/layout.ts';
import { NoSuchSet, readManifest, readTombstone, type StoredManifest } from '../../../vault/manifests.ts';
import { type Catalogue, openCatalogue } from '../../../vault/sets/catalogue.ts';
import { RetentionRefused } from '../../../vault/sets/retain.ts';
import { getNodeRetention } from '../../backup/snapshot-budget.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { previewRetention } from '../../status/plan/node-plan.ts';
import { createPhysicalBackupVerifier } from '../../verify/physical-backups.ts';
import type { CaptureJson, ViewData, ViewQuery } from '../contract.ts';
import { describeRead, readNodeEvidence } from '../evidence.ts';
import { toProblem } from '../service.ts';
import {
  checkSignature,
  countDown,
  formatVaultCommand,
  listConfiguredNodes,
  type VaultReader,
} from '../vault-reader.ts';

const PAGE_SIZE = 25;

/** Reads one page of a node's backups, from number `from` down. */
export async function readBackups(reader: VaultReader, query: ViewQuery<'backups'>): Promise<ViewData<'backups'>> {
  const { node } = query;
  const newest = reader.nodes.find(({ name, isChain }) => name === node && !isChain)?.newest ?? 0;
  const from = Math.min(query.from ?? newest, newest);
  const catalogue = openNodeCatalogue(reader, node);
  const readRow = async (seq: number) => {
    try {
      const manifest = await readManifest(reader.vault, node, seq);
      if (manifest === undefined) throw new NoSuchKey(getManifestKey(node, seq));
      return await summarizeBackup(reader, node, seq, manifest, catalogue);
    } catch (error) {
      if (!(error instanceof LedgerholdError) || error.kind === 'external') throw error;
      return { id: formatSetId(node, seq), seq, problem: toProblem(error) };
    }
  };
  return {
    backups: await mapConcurrent(countDown(from, PAGE_SIZE), readRow),
    newer: from < newest ? Math.min(newest, from + PAGE_SIZE) : null,
    older: from > PAGE_SIZE ? from - PAGE_SIZE : null,
    command: formatVaultCommand(reader, 'list', '--node', node),
  };
}

export async function readBackup(reader: VaultReader, { node, seq }: ViewQuery<'backup'>): Promise<ViewData<'backup'>> {
  const id = formatSetId(node, seq);
  const manifest = await readManifest(reader.vault, node, seq);
  if (manifest === undefined) throw new NoSuchSet(id);
  const { protocol, signer, facts, verdict, components } = manifest.value;
  return {
    ...(await summarizeBackup(reader, node, seq, manifest, openNodeCatalogue(reader, node))),
    protocol,
    signer,
    facts,
    manifest: manifest.sha256,
    captures: await mapConcurrent(components, ({ component, start, end }) =>
      readCapture(reader.vault, component, start.key, end.key),
    ),
    positions: verdict,
    commands: {
      show: formatVaultCommand(reader, 'show', id),
      verify: formatVaultCommand(reader, 'verify', id),
      restore: formatVaultCommand(reader, 'restore', 'plan', '--set', id),
    },
  };
}

/** Says why each backup is kept. Verifies the manifests of all of them, so the page asks only on demand. */
export async function readRetention(
  { configured, vault }: VaultReader,
  { node }: ViewQuery<'retention'>,
): Promise<ViewData<'retention'>> {
  const config = listConfiguredNodes(configured).find(({ name }) => name === node);
  if (configured === undefined || config === undefined || isChainNode(config))
    throw new UsageError(`no retention is configured for ${node}`, 'Start the console with the node’s config.');
  const plan = await previewRetention(configured, vault, node, getNodeRetention(configured.config, config));
  if ('refused' in plan) throw new RetentionRefused(plan.refused, 'Run `ledgerhold verify --all`.');
  return {
    decisions: Object.fromEntries(plan.sets.map(({ set, keep, reasons }) => [set.stored.id, { keep, reasons }])),
  };
}

const openNodeCatalogue = (reader: VaultReader, node: string): Catalogue =>
  openCatalogue(node, {
    vault: reader.vault,
    now: reader.ctx.clock.now(),
    readEvidence: () => readNodeEvidence(reader, node),
    verifySnapshots: createPhysicalBackupVerifier(reader.ctx),
  });

async function summarizeBackup(
  reader: VaultReader,
  node: string,
  seq: number,
  manifest: StoredManifest,
  catalogue: Catalogue,
) {
  const id = formatSetId(node, seq);
  const { slot, reason, sealedAt, verdict } = manifest.value;
  const [tombstone, signature] = await Promise.all([
    readTombstone(reader.vault, node, seq),
    checkSignature(reader, manifest),
  ]);
  const outside = tombstone === undefined ? await catalogue.lookOutside(manifest.value) : {};
  const facts = await catalogue.describe(manifest.value, outside);
  return {
    id,
    seq,
    slot,
    reason,
    sealedAt,
    verdict: verdict.status,
    bytes: getSetBytes(manifest.value),
    expiredBecause: tombstone?.value.reasons ?? null,
    lacksIdentities: getIdentitiesState(manifest.value)?.state === 'missing',
    signature,
    read: describeRead(reader, facts.evidence, { seq }, listFaults(facts), listData(manifest.value)),
  };
}

/** Reads a capture from its receipts. What a missing or damaged receipt would say is null. */
export async function readCapture(
  vault: Vault,
  component: string,
  startKey: string,
  endKey: string,
): Promise<CaptureJson> {
  const [start, end] = await Promise.all([
    readIfIntact(vault, startKey, StartReceipt),
    readIfIntact(vault, endKey, EndReceipt),
  ]);
  return {
    component,
    startedAt: end?.value.startedAt ?? start?.value.startedAt ?? null,
    endedAt: end?.value.endedAt ?? null,
    source: start?.value.source.at ?? null,
    bytes: end === undefined ? null : getComponentBytes(end.value, 'bytesStored'),
    encodings: [...new Set(end?.value.artifacts.flatMap(({ encodings }) => encodings))],
    reading: end?.value.reading ?? null,
  };
}
