import { defineError, ignoreError } from '#core/errors.ts';
import { type Fence, formatSetId, toInstant } from '#core/names.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { EXTRA_FACT, IdentityUnread, isExtraBackup, NodeNotContinued } from '#core/sets/extra-backup.ts';
import { NOT_STARTED_FACT } from '#core/sets/generations.ts';
import { DELAYED_ORDER, Manifest } from '#core/sets/manifest.ts';
import { MEMBERS_NOTE } from '#core/sets/noted-members.ts';
import {
  evaluateInvariants,
  getReadingIfKnown,
  isOrderOnly,
  OrderViolated,
  restrictInvariantsToDeclaredSources,
  type Verdict,
} from '#core/sets/positions.ts';
import {
  BASELINE_SEARCH_BUDGET,
  getBaselineSearchCost,
  getObservedReading,
  getProbeFailures,
  PROBE_NOTE,
} from '#core/sets/probed.ts';
import { buildRecipientsChangeFact } from '#core/sets/recipients.ts';
import { OWN_RETENTION_FACT } from '#core/sets/retention-policy.ts';
import { formatPositionDrop, isProvisional, Rollback } from '#core/sets/rollback.ts';
import type { Run } from '#core/sets/run.ts';
import { sortIntoWaves } from '#core/sets/waves.ts';
import { type Vault, type VaultPorts } from '#core/vault.ts';
import { verifyCaptureOrder } from '#core/verify/proof.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { forwardVault } from '../access/forward.ts';
import { getManifestKey, getReceiptKey } from '../layout/layout.ts';
import { NotADocument, parseCanonicalDocument } from '../logs/documents.ts';
import { findSlotManifest, readHeadManifest, SETS } from '../logs/manifest-log.ts';
import { readReceipts, type StoredManifest, type StoredReceipts, toRecordedPosition } from '../logs/manifests.ts';
import { appendToLog } from '../logs/numbered.ts';
import { type SigningPorts, storeSignerPublicKey } from '../logs/trust.ts';
import { readNewestTakeover } from '../records/takeovers.ts';
import { readManifestsNewestFirst } from './newest.ts';
import { recordRollbacks } from './rollbacks.ts';

/** The captures started further apart than the config allows. */
export const StaleSet = defineError('StaleSet', 'violation');

/** A node's identity differs from the identity in its newest set. */
export const IdentityChanged = defineError('IdentityChanged', 'refused');

/** A node has less data than its newest set. */
export const SetShrunk = defineError(
  'SetShrunk',
  'refused',
  (node: string, fact: string, now: string, before: string) => [
    `${fact} of ${node} is only ${now}, but was ${before}; no backup was stored, because a restore would take it for the newest state`,
    'If this is a new node, restore the newest backup into it first. If the rest is really not needed any more, run once with `--reason config-change`.',
  ],
);

type Receipts = ReadonlyMap<string, StoredReceipts>;
type UnnumberedManifest = Omit<Manifest, 'seq' | 'previous'>;

/**
 * Seals one attempt as a set: verifies the capture order and the positions, signs the manifest and writes it as the
 * node's next one. If several calls seal the same slot, one wins and all return its manifest; only manifests newer than
 * the newest one when the slot was claimed can belong to this slot. Rejects with `OrderViolated`, `StaleSet`,
 * `IdentityChanged`, `SetShrunk`, `NodeNotContinued` or `ChainDamaged`; then there is no set. A position that has fallen
 * is sealed, and recorded as a rollback, unless the backup is an extra one.
 */
export async function sealManifest(
  run: Run,
  fence: Fence,
  newestSeqAtClaim: number,
  protocol: Protocol,
  ports: SigningPorts,
): Promise<StoredManifest> {
  const planned = sortIntoWaves(run.components, protocol);
  const receipts = await readVerifiedReceipts(run, fence, planned.predecessors, ports.vault);
  const readings = run.components.map((each) => toRecordedPosition(each, receipts.get(each.component)?.end.value));
  const laws = restrictInvariantsToDeclaredSources(run.components, protocol.laws);
  const verdict = evaluateInvariants({ laws, sameIdentity: protocol.sameIdentity, readings, order: planned.order });
  assertNotViolated(verdict);
  assertNoForkObserved(run, receipts, { laws, sameIdentity: protocol.sameIdentity });
  const spreadSeconds = computeCaptureStartSpreadSeconds(run, receipts);
  if (spreadSeconds > run.maxSpreadSeconds) throw createSpreadError(run, spreadSeconds);
  const unnumbered: UnnumberedManifest = {
    format: 'ledgerhold/manifest/1',
    network: run.network,
    node: run.node,
    protocol: run.protocol,
    slot: run.slot,
    fence,
    reason: run.reason,
    sealedAt: toInstant(ports.clock.now()),
    ...(run.components.some(({ after }) => after !== undefined) && { requires: [DELAYED_ORDER] }),
    spreadSeconds,
    waves: planned.waves.map((wave) => [...wave]),
    order: planned.order.map(([before, after]) => [before, after]),
    components: run.components.map((each) => toManifestComponent(each, receipts)),
    verdict,
    ...(run.schedule && { schedule: run.schedule }),
    facts: {
      ...collectFacts(receipts),
      ...(run.extra && { [EXTRA_FACT]: run.extra }),
      ...(run.notStarted && { [NOT_STARTED_FACT]: run.notStarted.join(' ') }),
      ...(run.hasOwnRetention && { [OWN_RETENTION_FACT]: 'true' }),
    },
    signer: await storeSignerPublicKey(ports.vault, ports.signer),
  };
  const from = [...receipts.values()].map(({ start }) => start.value.source.at);
  return appendManifestUnlessSlotSealed(unnumbered, newestSeqAtClaim, { from, losses: protocol.losses ?? {} }, ports);
}

/** Writes the manifest under the next free number. If that is taken, tries again after the new head. */
async function appendManifestUnlessSlotSealed(
  unnumbered: UnnumberedManifest,
  newestSeqAtClaim: number,
  captured: CapturedFrom,
  { vault, signer, clock }: SigningPorts,
): Promise<StoredManifest> {
  return appendToLog(vault, async (put) => {
    const existing = await findSlotManifest(vault, SETS, unnumbered, newestSeqAtClaim);
    if (existing !== undefined) return existing;
    const head = await readHeadManifest(vault, SETS, unnumbered.node);
    await assertContinuesLastSet(unnumbered, captured, vault);
    if (isExtraBackup(unnumbered)) await assertNothingLost({ vault, clock }, unnumbered, head?.value, newestSeqAtClaim);
    else await recordRollbacks({ vault, clock }, unnumbered, newestSeqAtClaim);
    const facts = { ...unnumbered.facts, ...buildRecipientsChangeFact(unnumbered, head?.value) };
    const manifest = Manifest.parse({
      ...unnumbered,
      facts,
      seq: (head?.value.seq ?? 0) + 1,
      previous: head?.sha256 ?? null,
    });
    return put(getManifestKey(manifest.node, manifest.seq), manifest, signer);
  });
}

/** A scheduled backup records a loss and is sealed. An extra one is refused, so that the last good backup stays the newest. */
async function assertNothingLost(
  { vault, clock }: VaultPorts,
  backup: UnnumberedManifest,
  newest: Manifest | undefined,
  newestSeqAtClaim: number,
): Promise<void> {
  const { node, components, facts } = backup;
  for (const { component } of components.filter(({ role }) => role !== 'identities')) {
    // A failing probe never prevents a backup.
    if (getProbeFailures(backup).has(component)) continue;
    const fact = `${component}.identity`;
    if (newest?.facts[fact] !== undefined && facts[fact] === undefined) throw new IdentityUnread(node, component);
  }
  const refuse: Vault['putOnce'] = async (key, bytes, ...rest) => {
    const { drops, acceptedBy } = parseCanonicalDocument(key, bytes, Rollback);
    if (acceptedBy !== undefined || isProvisional({ drops })) return vault.putOnce(key, bytes, ...rest);
    throw new NodeNotContinued(node, drops.map(formatPositionDrop).join(', '));
  };
  await recordRollbacks({ vault: { ...forwardVault(vault), putOnce: refuse }, clock }, backup, newestSeqAtClaim);
}

async function readVerifiedReceipts(
  run: Run,
  fence: Fence,
  predecessors: Readonly<Record<string, readonly string[]>>,
  vault: Vault,
): Promise<Receipts> {
  const attempt = { network: run.network, node: run.node, slot: run.slot, fence };
  const pairs = new Map<string, Awaited<ReturnType<typeof readReceipts>>>();
  for (const { component } of run.components) {
    const keys = { start: getReceiptKey(attempt, component, 'start'), end: getReceiptKey(attempt, component, 'end') };
    pairs.set(component, await readReceipts(vault, keys));
  }
  const violations = verifyCaptureOrder(attempt, predecessors, pairs);
  if (violations.length > 0) throw createOrderError(violations.map(({ text }) => text));
  return new Map([...pairs].flatMap(([name, { start, end }]) => (start && end ? [[name, { start, end }]] : [])));
}

function toManifestComponent(runComponent: Run['components'][number], receipts: Receipts) {
  const { component } = runComponent;
  const pair = receipts.get(component);
  if (pair === undefined) throw createOrderError([`${component} has no receipts`]);
  const { start, end } = pair;
  return {
    ...runComponent,
    start: { key: start.key, sha256: start.sha256 },
    end: { key: end.key, sha256: end.sha256 },
    artifacts: end.value.artifacts.map(({ key, size, sha256 }) => ({ key, size, sha256 })),
  };
}

/** Facts for restores and auditors, named `<component>.<name>`: versions, notes and identities. */
function collectFacts(receipts: Receipts): Record<string, string> {
  return Object.fromEntries(
    [...receipts].flatMap(([component, { end }]) => {
      const { versions, reading, artifacts } = end.value;
      const { [PROBE_NOTE.reading]: _reading, [MEMBERS_NOTE]: _members, ...notes } = end.value.notes;
      const reported =
        reading?.status === 'known' && !artifacts.some(isAbsentIdentitiesArtifact) ? reading.identity : null;
      const identity = reported === null ? {} : { identity: reported };
      const proof = isOrderOnly(reading) && { verifiedBy: 'order of capture' };
      return Object.entries({ ...versions, ...notes, ...identity, ...proof }).map(([name, value]) => [
        `${component}.${name}`,
        value,
      ]);
    }),
  );
}

/** Seconds between the first and last capture start. Ignores node identities, which are valid for any capture time. */
function computeCaptureStartSpreadSeconds({ components }: Run, receipts: Receipts): number {
  const starts = components.flatMap(({ component, role }) => {
    const end = receipts.get(component)?.end.value;
    return end === undefined || role === 'identities' ? [] : [Date.parse(end.startedAt)];
  });
  return Math.max(0, Math.round((Math.max(...starts) - Math.min(...starts)) / 1000));
}

/**
 * The probe reads the running databases in the order of capture, so its readings can show a fork or another node.
 * They cannot prove that the snapshots fit together.
 */
function assertNoForkObserved(run: Run, receipts: Receipts, rules: Pick<Protocol, 'laws' | 'sameIdentity'>): void {
  const readings = run.components.map((part) => {
    const end = receipts.get(part.component)?.end.value;
    const observed = getReadingIfKnown(end && getObservedReading(end));
    return { ...toRecordedPosition(part, end), reading: observed };
  });
  assertNotViolated(evaluateInvariants({ ...rules, readings }));
}

function assertNotViolated(verdict: Verdict): void {
  if (verdict.status === 'violated') throw createOrderError(verdict.violations);
}

const createOrderError = (violations: readonly string[]) =>
  new OrderViolated(
    `no backup was stored: ${violations.join('; ')}`,
    'Do not restore from these files. Run the backup again; if it happens again, look for a second writer or a restored database.',
  );

const createSpreadError = (run: Run, captureStartSpreadSeconds: number) =>
  new StaleSet(
    `the components of the backup for ${run.slot} started ${captureStartSpreadSeconds} s apart; at most ${run.maxSpreadSeconds} s are allowed`,
    'Find the slow component with `ledgerhold status`, or allow more with `maxSpread`.',
  );

interface CapturedFrom {
  /** Addresses of the sources that this run captured, to compare with the target of an earlier restore. */
  readonly from: readonly string[];
  readonly losses: NonNullable<Protocol['losses']>;
}

/** Throws if an identity has changed, or a counter shows data loss, compared with the newest set that has it. */
async function assertContinuesLastSet(
  { facts, reason, node }: UnnumberedManifest,
  { from, losses }: CapturedFrom,
  vault: Vault,
): Promise<void> {
  const all = Object.entries(facts);
  // Identities come first, so that the wrong node is reported as `IdentityChanged` rather than `SetShrunk`.
  const uncheckedFacts = new Map([
    ...all.filter(([fact]) => fact.endsWith('.identity')),
    ...all.filter(([fact]) => fact in losses),
  ]);
  let budget = reason === 'config-change' ? 0 : BASELINE_SEARCH_BUDGET;
  for await (const { value: earlier } of readManifestsNewestFirst(vault, node)) {
    if (budget <= 0 || uncheckedFacts.size === 0) return;
    budget -= getBaselineSearchCost(earlier);
    for (const [fact, now] of uncheckedFacts) {
      const before = earlier.facts[fact];
      if (before === undefined) continue;
      const was = `${before} in ${formatSetId(node, earlier.seq)}`;
      const isLoss = losses[fact];
      if (isLoss !== undefined) {
        // Reject data loss even right after a restore, because an interrupted restore puts back only part of the data.
        if (isLoss(Number(now), Number(before))) throw new SetShrunk(node, fact, now, was);
      } else if (before !== now && !(await wasRestoredIntoSource(node, earlier.sealedAt, from, vault))) {
        throw createIdentityChangedError(node, fact, now, was);
      }
      uncheckedFacts.delete(fact);
    }
    // This earlier set changed the node's identity on purpose, so stop: the sets before it have the old identity.
    if (earlier.reason === 'config-change') return;
  }
}

/** Whether a restore after the given time moved the keys into the captured node, which explains its new identity. */
async function wasRestoredIntoSource(
  node: string,
  earlierSetSealedAt: string,
  capturedAddresses: readonly string[],
  vault: Vault,
): Promise<boolean> {
  // A damaged takeover record does not count.
  const takeover = await readNewestTakeover(vault, node).catch(ignoreError(NotADocument));
  return takeover !== undefined && takeover.at > earlierSetSealedAt && capturedAddresses.includes(takeover.to);
}

const createIdentityChangedError = (node: string, fact: string, currentValue: string, previousValue: string) =>
  new IdentityChanged(
    `${fact} of ${node} is ${currentValue}, but was ${previousValue}`,
    'If the node has lost its data, run `ledgerhold restore run`. If it was onboarded again on purpose, run once with `--reason config-change`. Otherwise the config names the wrong node.',
  );
