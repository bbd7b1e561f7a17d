import type { Confirmation } from '#core/checks/findings.ts';
import { describeKeepReason, type KeepReason } from '#core/decision/keep-reasons.ts';
import { LedgerholdError } from '#core/errors.ts';
import { hasPruned } from '#core/history/range.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatSetId } from '#core/names.ts';
import { getIfChecked, listFaults } from '#core/restore/faults.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import { getComponentBytes, getSetBytes } from '#core/sets/chunks.ts';
import { type CopyDrillRecord, describeDecidingStep } from '#core/sets/drill.ts';
import { EndReceipt, StartReceipt } from '#core/sets/receipts.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { NoSuchKey, type Vault } from '#core/vault.ts';
import { createViolation } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { readIfIntact } from '#vault/logs/documents.ts';
import { NoSuchSet, readManifest } from '#vault/logs/manifests.ts';
import { readHoldStatements } from '#vault/sets/hold-statements.ts';
import { type BackupRow, type Inventory, withLocks } from '#vault/sets/inventory.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readSetRecoveryPoint } from '#vault/sets/recovery-point.ts';
import { listUserHolds } from '#vault/sets/user-holds.ts';
import { readRetentionPolicy } from '../../backup/retention-request.ts';
import { findHistoryPeriod } from '../../shared/inventory/history.ts';
import { takeNodeInventory, VAULT_ONLY } from '../../shared/inventory/inventory.ts';
import { readLedgerHistory } from '../../status/history/ledger.ts';
import { previewRetention } from '../../status/plan/node-plan.ts';
import type { CaptureJson, ViewData, ViewQuery } from '../contract.ts';
import { describeRead, findSeenDamage } from '../evidence.ts';
import { toProblem } from '../service.ts';
import { checkSignature, countDown, formatVaultCommand, type VaultReader } from '../vault-reader.ts';

const PAGE_SIZE = 25;

/** Reads one page of a node's backups, from number `from` down. */
export async function readBackups(reader: VaultReader, query: ViewQuery<'backups'>): Promise<ViewData<'backups'>> {
  const { node } = query;
  const newest = reader.nodes.find(({ name, isChain }) => name === node && !isChain)?.newest ?? 0;
  const from = Math.min(query.from ?? newest, newest);
  const seqs = countDown(from, PAGE_SIZE);
  const inventory = await readInventory(reader, node, seqs);
  const failedTests = await reader.listFailedTests(node, seqs.at(-1) ?? 0);
  const readRow = async (seq: number) => {
    try {
      const row = await findRow(inventory, seq);
      if (row === undefined) throw new NoSuchKey(getManifestKey(node, seq));
      return await summarizeBackup(reader, inventory, row, failedTests);
    } catch (error) {
      if (!(error instanceof LedgerholdError) || error.kind === 'external') throw error;
      return { id: formatSetId(node, seq), seq, problem: toProblem(error) };
    }
  };
  return {
    backups: await mapConcurrent(seqs, readRow),
    newer: from < newest ? Math.min(newest, from + PAGE_SIZE) : null,
    older: from > PAGE_SIZE ? from - PAGE_SIZE : null,
    command: formatVaultCommand(reader, 'list', '--node', node),
  };
}

export async function readBackup(reader: VaultReader, { node, seq }: ViewQuery<'backup'>): Promise<ViewData<'backup'>> {
  const inventory = await withLocks(await readInventory(reader, node, [seq]));
  const row = await findRow(inventory, seq);
  if (row === undefined) throw new NoSuchSet(formatSetId(node, seq));
  const { id, manifest } = row.stored;
  const { protocol, signer, facts, verdict, components } = manifest.value;
  const summary = await summarizeBackup(reader, inventory, row, await reader.listFailedTests(node, seq));
  const lock = getIfChecked(row.lock);
  return {
    ...summary,
    recoveryPoint: await readSetRecoveryPoint(reader.vault, manifest.value),
    lock: typeof lock === 'object' ? { mode: lock.mode, until: lock.until.toISOString() } : null,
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

/** Says why each backup is kept. With a policy, that verifies the manifests of all kept backups. */
export async function readRetention(
  { ctx, configured, vault, trust }: VaultReader,
  { node }: ViewQuery<'retention'>,
): Promise<ViewData<'retention'>> {
  const policy = configured === undefined ? {} : await readRetentionPolicy(configured.config, vault, node);
  if (configured === undefined || keepsAll(policy)) {
    const statements = await readHoldStatements(vault, node, trust);
    const backups = [...new Map(statements.map((each) => [each.slot, each])).values()];
    const holds = Map.groupBy(listUserHolds({ statements, plain: [] }, backups, ctx.clock.now()), ({ seq }) => seq);
    const decisions = [...holds].map(([seq, own]) => {
      const reasons = own.map(({ text }): KeepReason => ({ code: 'on-hold', statement: text }));
      return [formatSetId(node, seq), toDecision(seq, true, reasons)];
    });
    return { decisions: Object.fromEntries(decisions), refused: null };
  }
  const plan = await previewRetention(configured, vault, node, policy);
  if ('refused' in plan) return { decisions: {}, refused: plan.refused };
  const decisions = plan.sets.map(({ set, keep, reasons }) => [set.stored.id, toDecision(set.seq, keep, reasons)]);
  return { decisions: Object.fromEntries(decisions), refused: null };
}

const toDecision = (seq: number, keep: boolean, reasons: readonly KeepReason[]) => ({
  seq,
  keep,
  reasons: reasons.map(describeKeepReason),
  codes: reasons.map(({ code }) => code),
});

/** Reads the manifests of all kept backups, so only for a node whose history can have gaps. */
export async function readRanges(reader: VaultReader, { node }: ViewQuery<'ranges'>): Promise<ViewData<'ranges'>> {
  const { ctx, vault } = reader;
  const newest = await findNewestManifest(vault, node);
  const isShown = newest !== undefined && (hasPruned(newest) || findHistoryPeriod(ctx, node) !== undefined);
  const history = isShown ? await readLedgerHistory(ctx, { node }) : undefined;
  return { history: history ?? null, command: formatVaultCommand(reader, 'history', '--node', node) };
}

const readInventory = ({ ctx, configured, vault, trust }: VaultReader, node: string, scope: readonly number[]) =>
  takeNodeInventory(ctx, node, {
    vault,
    scope,
    ...(trust.size > 0 && { trust }),
    ...(configured === undefined && VAULT_ONLY),
  });

/** Rejects with the reason why a backup's manifest cannot be read. Undefined if it is missing. */
async function findRow({ rows, request }: Inventory, seq: number): Promise<BackupRow | undefined> {
  const row = rows.find((each) => each.seq === seq);
  if (row === undefined) await readManifest(request.vault, request.node, seq);
  return row;
}

async function summarizeBackup(
  reader: VaultReader,
  { catalogue }: Inventory,
  row: BackupRow,
  failedTests: readonly CopyDrillRecord[],
) {
  const { seq, stored } = row;
  const { id, manifest, tombstone } = stored;
  const { slot, reason, sealedAt, verdict } = row.manifest;
  const signature = await checkSignature(reader, manifest);
  const lost = row.shouldExist ? row.defects.filter(({ code }) => code === 'FILE_MISSING') : [];
  const findings = lost.map(({ about }) =>
    createViolation('ARTIFACT_MISSING', about, `${about} is missing or incomplete`),
  );
  const gone = row.outside.filter(({ level }) => level === 'violation');
  const facts = await catalogue.describe(row.manifest, { findings, gone });
  const read = describeRead(reader, facts.evidence, { seq }, listFaults(facts), listData(manifest.value));
  const test = failedTests.findLast(({ set }) => set === id);
  return {
    id,
    seq,
    slot,
    reason,
    sealedAt,
    verdict: verdict.status,
    bytes: getSetBytes(manifest.value),
    expiredBecause: tombstone?.value.reasons ?? null,
    expiredAt: tombstone?.value.expiredAt ?? null,
    lacksIdentities: getIdentitiesState(manifest.value)?.state === 'missing',
    signature,
    read: read.state === 'bad' ? read : ((await findSeenDamage(reader, id)) ?? describeFailedTest(test) ?? read),
  };
}

/** With `backup`, by which the page tells it from a fault that rules the backup out. */
const describeFailedTest = (test: CopyDrillRecord | undefined): Confirmation | undefined =>
  test && {
    state: 'bad',
    text: `its restore test failed: ${describeDecidingStep(test.steps)}`,
    at: test.endedAt,
    backup: test.set,
  };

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
