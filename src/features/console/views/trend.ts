import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { ChainAgreement, ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import { getChainIntervalSeconds } from '#core/chain/settings.ts';
import { ignoreError } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { getSetBytes } from '#core/sets/chunks.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { SnapshotReference } from '#core/snapshots/snapshots.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { doesRunFit, measureRunSeconds } from '#core/time/schedule-fit.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getChainManifestKey, getManifestKey } from '#vault/layout/layout.ts';
import { readIfCited, readIfIntact } from '#vault/logs/documents.ts';
import type { ViewData, ViewQuery } from '../contract.ts';
import { listConfiguredNodes, type VaultReader } from '../vault-reader.ts';
import { readSchedule } from './chain.ts';

type JudgedPoint = ViewData<'trend'>['points'][number];
type Point = Omit<JudgedPoint, 'fit'>;

/** Each takes a request for its manifest, and one for each component. */
const MAX_POINTS = 30;
/** A chain's first run may have thousands of files, each with a record. */
const MAX_CHAIN_RECORDS = 20;

/** Reads an even sample of a node's newest `backups`, so that years cost no more requests than a week. */
export async function readTrend(reader: VaultReader, query: ViewQuery<'trend'>): Promise<ViewData<'trend'>> {
  const { node } = query;
  const { newest = 0, isChain = false } = reader.nodes.find(({ name }) => name === node) ?? {};
  const backups = Math.min(query.backups ?? newest, newest);

  const count = Math.min(backups, MAX_POINTS);
  const step = (backups - 1) / Math.max(1, count - 1);
  const seqs = Array.from({ length: count }, (_, n) => newest - Math.round(n * step));

  const readPoint = isChain ? readChainPoint : readSetPoint;
  const read = await mapConcurrent(seqs, (seq) => readPoint(reader.vault, node, seq).catch(ignoreError(ColdObject)));
  const points = read.filter((point) => point !== undefined).reverse();

  const everySeconds = (await readInterval(reader, node, isChain)) ?? points.at(-1)?.everySeconds ?? null;
  const judged = points.map((point) => ({ ...point, fit: judgeFit(point.seconds, everySeconds) }));
  return { points: judged, backups, unreadable: count - points.length, everySeconds };
}

function judgeFit(runSeconds: number | null, everySeconds: number | null): JudgedPoint['fit'] {
  if (runSeconds === null || everySeconds === null) return null;
  if (doesRunFit({ everySeconds, runSeconds })) return 'fits';
  return runSeconds > everySeconds ? 'too-long' : 'tight';
}

async function readInterval(reader: VaultReader, node: string, isChain: boolean): Promise<number | undefined> {
  const config = listConfiguredNodes(reader.configured).find(({ name }) => name === node);
  if (config !== undefined && !isChainNode(config)) return getIntervalSeconds(config);

  const settings = isChain ? await readSchedule(reader, node) : null;
  return settings === null ? undefined : getChainIntervalSeconds(settings);
}

/** An expired backup keeps its manifest and receipts. */
async function readSetPoint(vault: Vault, node: string, seq: number): Promise<Point | undefined> {
  const manifest = (await readIfIntact(vault, getManifestKey(node, seq), Manifest))?.value;
  if (manifest === undefined) return undefined;

  const receipts = await mapConcurrent(manifest.components, ({ end }) => readIfCited(vault, end, EndReceipt));
  return {
    seq,
    at: manifest.sealedAt,
    bytes: await measureSetBytes(vault, manifest),
    seconds: receipts.every((each) => each !== undefined) ? measureRunSeconds(receipts) : null,
    everySeconds: manifest.schedule?.everySeconds ?? null,
  };
}

/** The size of a reference says nothing about the data. An RDS snapshot counts with its allocated storage. */
async function measureSetBytes(vault: Vault, manifest: Manifest): Promise<number | null> {
  const references = listSnapshotReferences(manifest);
  const outside = listData(manifest).filter(({ kind }) => kind.outside !== undefined);
  if (outside.length > references.length) return null;

  const snapshots = await mapConcurrent(references, ({ artifact }) => readIfCited(vault, artifact, SnapshotReference));
  if (!snapshots.every((each) => each !== undefined)) return null;

  // Databases on one instance share a snapshot.
  const gibibytes = new Map(snapshots.map(({ arn, allocatedGibibytes }) => [arn, allocatedGibibytes]));
  return [...gibibytes.values()].reduce((sum, each) => sum + each * 2 ** 30, getSetBytes(manifest));
}

async function readChainPoint(vault: Vault, node: string, seq: number): Promise<Point | undefined> {
  const manifest = (await readIfIntact(vault, getChainManifestKey(node, seq), ChainManifest))?.value;
  if (manifest === undefined) return undefined;

  const agreement = await readIfCited(vault, manifest.agreement, ChainAgreement);
  const [startedAt] = agreement?.evidence.answers.map(({ at }) => at).sort() ?? [];
  return {
    seq,
    at: manifest.sealedAt,
    bytes: await measureChainBytes(vault, manifest),
    seconds: startedAt === undefined ? null : getAgeSeconds(startedAt, new Date(manifest.sealedAt)),
    everySeconds: null,
  };
}

async function measureChainBytes(vault: Vault, manifest: ChainManifest): Promise<number | null> {
  if (manifest.records.length > MAX_CHAIN_RECORDS) return null;

  const records = await mapConcurrent(manifest.records, (cited) => readIfCited(vault, cited, ChainRecord));
  return records.every((each) => each !== undefined) ? records.reduce((sum, { file }) => sum + file.size, 0) : null;
}
