import { ChainManifest } from '#core/chain/chain.ts';
import { formatSetId, Instant } from '#core/names.ts';
import type { RecoveryPoint } from '#core/reports/loss.ts';
import type { FormatTime, Period } from '#core/reports/period.ts';
import { type Basis, buildRow, type Citation, type ReportPolicy, type RowParts } from '#core/reports/report.ts';
import type { Fact } from '#core/restore/faults.ts';
import { listStillGenerations, selectRelatedCaptures } from '#core/sets/ledger-time.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import { isInFuture } from '#core/time/future.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import type { SeenLog } from '#core/verify/seen.ts';
import type { SetReport, Status } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { readRecoveryPoint } from '../chain/observations.ts';
import { getChainManifestKey, getManifestKey } from '../layout/layout.ts';
import { readIfCited } from '../logs/documents.ts';
import type { Trust } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { type BackupRow, type Inventory, takeInventory } from '../sets/inventory.ts';
import type { VerifyReport } from '../verify/verify.ts';

/** One backup of a node or run of a chain, with the result of its verification. */
export interface ReportedBackup extends RecoveryPoint, Citation {
  readonly id: string;
  readonly seq: number;
  readonly status: Status;
  readonly isExpired: boolean;
  /** Whether a schedule has started the run. */
  readonly isScheduled?: boolean;
  /** The fingerprint of the key that has signed it. */
  readonly signer?: string;
  /** Absent for a chain. */
  readonly set?: { readonly manifest: Manifest; readonly receipts: readonly EndReceipt[] };
}

export interface ReportedNode {
  readonly node: string;
  readonly isChain: boolean;
  /** The backups of the period, oldest first. */
  readonly inPeriod: readonly ReportedBackup[];
  /** The last undamaged backup before the period. */
  readonly before: ReportedBackup | undefined;
  /** Ids of the period's backups that are dated after one with a higher number: a clock was wrong. */
  readonly misdated: readonly string[];
  /** Every readable manifest, also outside the period. */
  readonly manifests: readonly Citation[];
  /** What verification found, without notes. */
  readonly findings: readonly Finding[];
  /** Undefined for a chain, and if a record that it needs cannot be read. */
  readonly inventory: Inventory | undefined;
}

/** What each control is assessed from. */
export interface ReportFacts {
  readonly vault: Vault;
  readonly trust: Trust;
  readonly publicKeys: readonly string[];
  readonly lookupProtocol: (name: string) => Protocol;
  readonly signal: AbortSignal;
  readonly policy: ReportPolicy | undefined;
  readonly period: Period;
  readonly now: number;
  readonly formatTime: FormatTime;
  readonly verified: VerifyReport;
  readonly nodes: readonly ReportedNode[];
  readonly second: Vault | undefined;
}

export const findPolicyNode = ({ policy }: ReportFacts, { node }: ReportedNode) =>
  policy?.nodes.find((each) => each.node === node);

/** One row for each node. */
export const buildNodeRows = (nodes: readonly ReportedNode[], judge: (node: ReportedNode) => Promise<RowParts>) =>
  mapConcurrent(nodes, async (node) => buildRow(node.node, await judge(node)), 1);

/** The rows of the backups that the vault should have, oldest first. */
export const listKeptRows = ({ inventory }: ReportedNode): BackupRow[] =>
  inventory?.rows.filter(({ shouldExist }) => shouldExist) ?? [];

/** The second vault's rows of these backups. Their data outside the vault is not checked. */
export async function takeInventoryOfCopies(facts: ReportFacts, second: Vault, node: string, scope: readonly number[]) {
  const { vault: firstVault, trust, now } = facts;
  return (await takeInventory({ vault: second, firstVault, node, trust, now: new Date(now), scope })).rows;
}

/** Whether a backup is signed, exists and is whole. A key that has failed on it counts against it. */
export const isIntact = (row: BackupRow): Fact<boolean> => row.isVerified && row.opens !== false && row.isWhole;

/** Why some of these backups were not checked. One cause is enough: a failed listing concerns them all. */
export const explainUncheckedRows = (rows: readonly BackupRow[]): string[] =>
  rows
    .flatMap(({ stored, isWhole }) => (typeof isWhole === 'object' ? `${stored.id}: ${isWhole.notChecked}` : []))
    .slice(-1);

/** A backup without its manifest has no row, and nothing says whether it should be kept or locked. One cause is enough. */
export function explainMissingManifests({ verified }: ReportFacts, { node, inventory }: ReportedNode): string[] {
  const undated = verified.sets.filter(({ set, sealedAt }) => sealedAt === undefined && set.startsWith(`${node}/`));
  // The newest manifest leaves no gap in the numbers, so only its lease shows the loss.
  const newestSlot = inventory?.rows.at(-1)?.manifest.slot ?? '';
  const newer = verified.findings.filter(({ code, about }) => {
    const [folder, name, slot = ''] = about.split('/');
    const isOlder = slot < newestSlot && Instant.safeParse(newestSlot).success;
    return code === 'SET_MISSING' && folder === 'leases' && name === node && !isOlder;
  });
  return [...undated.map(({ set }) => `${set} has no readable manifest`), ...newer.map(({ text }) => text)].slice(-1);
}

export const getBasis = (backups: readonly ReportedBackup[]): Basis =>
  backups.every(({ status }) => status === 'proven') ? 'verified' : 'unknown';

/** The first and the last. Each manifest has the digest of the one before it, so the last one pins all. */
export const citeEnds = (backups: readonly Citation[]): (Citation | undefined)[] => [backups.at(-1), backups[0]];

export const listProblems = (findings: readonly Finding[]): Finding[] =>
  findings.filter(({ level }) => level !== 'note');

/** Reads the backups of each node in the vault or the policy, from the last one before `from`. */
export async function readNodeBackups(
  { vault, verified, policy, period }: Pick<ReportFacts, 'vault' | 'verified' | 'policy' | 'period'>,
  takeInventoryOf: (node: string) => Promise<Inventory>,
): Promise<ReportedNode[]> {
  const setsByNode = Map.groupBy(verified.sets, ({ set }) => set.split('/')[0] ?? '');
  const chains = new Map(verified.chains.map((chain) => [chain.node, chain]));
  const names = new Set([...setsByNode.keys(), ...chains.keys(), ...(policy?.nodes ?? []).map(({ node }) => node)]);
  const nodes: ReportedNode[] = [];
  for (const node of [...names].toSorted()) {
    const chain = chains.get(node);
    const sets = setsByNode.get(node) ?? [];
    const isChain = chain !== undefined || policy?.nodes.some((each) => each.chain?.node === node) === true;
    const seals =
      verified.trails.find((each) => each.node === node && (each.kind === 'chain') === isChain)?.seals ?? [];
    const read = isChain
      ? await readChainRuns(vault, node, seals, chain?.status ?? 'unknown', period)
      : await readSets(vault, node, seals, sets, period);
    const getKey = isChain ? getChainManifestKey : getManifestKey;
    const inPeriod = read.filter(({ sealedAt }) => sealedAt >= period.from && sealedAt < period.to);
    const dated = isChain ? read : sets.map(({ set, sealedAt = '' }) => ({ id: set, sealedAt: Date.parse(sealedAt) }));
    const misdated = findMisdated(dated);
    nodes.push({
      node,
      isChain,
      inPeriod,
      misdated: inPeriod.flatMap(({ id }) => (misdated.has(id) ? [id] : [])),
      before: read.findLast(({ sealedAt, status }) => sealedAt < period.from && status !== 'violated'),
      manifests: seals.map(({ seq, sha256 }) => ({ key: getKey(node, seq), sha256 })),
      findings: listProblems([...(chain?.findings ?? []), ...sets.flatMap(({ findings }) => findings)]),
      inventory: isChain ? undefined : await readOrAddFinding([], node, () => takeInventoryOf(node)),
    });
  }
  return nodes.map((each) => ({
    ...each,
    inPeriod: each.inPeriod.map((backup) => excuseEndedGeneration(backup, nodes)),
    before: each.before && excuseEndedGeneration(each.before, nodes),
  }));
}

/** A generation that gets no events loses nothing, if another node's backup of that time has the live one. */
function excuseEndedGeneration(backup: ReportedBackup, nodes: readonly ReportedNode[]): ReportedBackup {
  if (backup.set === undefined) return backup;
  const { manifest, receipts } = backup.set;
  const still = listStillGenerations(receipts);
  if (still.length === 0) return backup;

  const ofThatTime = nodes.flatMap(({ inPeriod, before }) => {
    const newest = inPeriod.findLast(({ sealedAt, status }) => sealedAt <= backup.sealedAt && status === 'proven');
    return (newest ?? before)?.set?.receipts ?? [];
  });
  const related = selectRelatedCaptures(still, ofThatTime);
  return { ...backup, dataAt: Date.parse(getRecoveryPoint(manifest, receipts, { related })) };
}

function findMisdated(oldestFirst: readonly Pick<ReportedBackup, 'id' | 'sealedAt'>[]): Set<string> {
  const ids = new Set<string>();
  let earliest = Infinity;
  for (const { id, sealedAt } of oldestFirst.toReversed()) {
    if (isInFuture(new Date(sealedAt), new Date(earliest))) ids.add(id);
    if (sealedAt < earliest) earliest = sealedAt;
  }
  return ids;
}

async function readSets(
  vault: Vault,
  node: string,
  seals: SeenLog['seals'],
  reports: readonly SetReport[],
  { from, to }: Period,
): Promise<ReportedBackup[]> {
  const getTime = ({ sealedAt = '' }: SetReport) => Date.parse(sealedAt);
  const before = reports.findLast((each) => getTime(each) < from && each.status !== 'violated');
  const wanted = reports.filter((each) => each === before || (getTime(each) >= from && getTime(each) < to));
  const byId = new Map(wanted.map((report) => [report.set, report]));
  const read = await mapConcurrent(seals, async ({ seq, sha256 }): Promise<ReportedBackup[]> => {
    const report = byId.get(formatSetId(node, seq));
    if (report === undefined) return [];
    const key = getManifestKey(node, seq);
    const sealedAt = getTime(report);
    const backup = { id: report.set, seq, key, sha256, sealedAt, dataAt: sealedAt, isExpired: report.expired };
    const manifest = await readIfCited(vault, { key, sha256 }, Manifest);
    const endReceipts = await Promise.all(
      (manifest?.components ?? []).map(({ end }) => readIfCited(vault, end, EndReceipt)),
    );
    const receipts = endReceipts.filter((each) => each !== undefined);
    if (manifest === undefined || receipts.length < endReceipts.length) return [{ ...backup, status: 'violated' }];
    const dataAt = Date.parse(getRecoveryPoint(manifest, receipts));
    const isScheduled = manifest.reason === 'schedule';
    return [
      { ...backup, dataAt, status: report.status, isScheduled, signer: manifest.signer, set: { manifest, receipts } },
    ];
  });
  return read.flat();
}

/** A chain is restored from all of its files, so each run has the status of the whole history. */
async function readChainRuns(
  vault: Vault,
  node: string,
  seals: SeenLog['seals'],
  status: Status,
  { from }: Period,
): Promise<ReportedBackup[]> {
  const readRun = async ({ seq, sha256 }: SeenLog['seals'][number]): Promise<ReportedBackup | undefined> => {
    const key = getChainManifestKey(node, seq);
    const manifest = await readIfCited(vault, { key, sha256 }, ChainManifest);
    if (manifest === undefined) return undefined;
    const point = await readOrAddFinding([], key, () => readRecoveryPoint(vault, manifest));
    const times = { sealedAt: Date.parse(manifest.sealedAt), dataAt: Date.parse(point ?? manifest.sealedAt) };
    const known = point === undefined && status === 'proven' ? 'unknown' : status;
    const isScheduled = manifest.reason === 'schedule';
    const run = { id: formatSetId(node, seq), seq, key, sha256, signer: manifest.signer };
    return { ...run, ...times, status: known, isExpired: false, isScheduled };
  };
  const runs: ReportedBackup[] = [];
  for await (const run of mapLazilyInGrowingBatches(seals.toReversed(), readRun)) {
    if (run === undefined) continue;
    runs.push(run);
    if (run.sealedAt < from) break;
  }
  return runs.toReversed();
}
