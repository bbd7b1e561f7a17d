import { toCanonicalBytes } from '#core/canonical.ts';
import { Fence, NodeName, type Sha256, Slot, toInstant } from '#core/names.ts';
import { Lease } from '#core/sets/manifest.ts';
import { decideSlotClaim, LEASE_SECONDS, needsRenewal, StaleFence } from '#core/sets/slot.ts';
import type { Vault, VaultPorts } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { listNumberedKeys } from '../access/listing.ts';
import { type Attempt, getLeaseKey, getLeasesPrefix } from '../layout/layout.ts';
import { type Document, NotADocument, readDocument } from '../logs/documents.ts';
import { findSlotManifest, type ManifestFields, type ManifestLog, readHeadManifest } from '../logs/manifest-log.ts';
import { appendToLog, type PutRecord } from '../logs/numbered.ts';

export interface LeasePorts extends VaultPorts {
  /** True only if the holder's process has certainly ended. */
  readonly isHolderGone: (holder: string) => boolean;
}

type LeaseFields = Omit<Lease, 'check' | 'node' | 'slot' | 'n'>;

/** Rejects with `NotADocument` if the lease is damaged, or does not belong to its key. */
export async function readLease(vault: Vault, key: string): Promise<Document<Lease> | undefined> {
  const lease = await readDocument(vault, key, Lease);
  if (lease === undefined) return undefined;
  const { node, slot, n } = lease.value;
  if (getLeaseKey(node, slot, n) !== key) {
    throw new NotADocument(`${key} holds version ${n} of the run for ${slot} of ${node}: moved or replayed`);
  }
  if (computeLeaseChecksum(lease.value) !== lease.value.check)
    throw new NotADocument(`${key} does not match its checksum`);
  return lease;
}

/** The newest version of a slot's lease. Rejects with `NotADocument`. */
export async function readLatestLease(vault: Vault, node: string, slot: string): Promise<Document<Lease> | undefined> {
  const newest = (await listNumberedKeys(vault, getLeasesPrefix(node, slot))).at(-1);
  return newest === undefined ? undefined : readLease(vault, newest);
}

/**
 * Claims a slot. The slot may be sealed already, or another run may be working on it; otherwise it is ours, with a new
 * fence. Of concurrent claims exactly one wins. Rejects with `ChainDamaged` if the manifests are damaged, so that
 * nothing is captured that could not be sealed.
 */
export async function claimSlotLease<M extends ManifestFields>(
  ports: LeasePorts,
  log: ManifestLog<M>,
  holder: string,
  { node, slot }: { readonly node: string; readonly slot: string },
): Promise<
  | { readonly outcome: 'sealed'; readonly manifest: Document<M> }
  | { readonly outcome: 'running'; readonly lease: Lease }
  | { readonly outcome: 'taken'; readonly fence: number; readonly why: string }
> {
  return appendToLog(ports.vault, async (put) => {
    const latest = await readLatestLease(ports.vault, node, slot);
    const highestFence = await findHighestFence(ports.vault, log.getRunsPrefix(node, slot));
    // Without a lease or files nobody has worked on this slot, so it has no manifest.
    const searched = latest !== undefined || highestFence > 0;
    const findAfter = (seq: number) => findSlotManifest(ports.vault, log, { node, slot }, seq);
    let manifest = searched ? await findAfter(latest?.value.head ?? 0) : undefined;
    // A catch-up may have given the backup a lower number than its lease expects.
    if (latest?.value.state === 'sealed') manifest ??= await findAfter(0);
    if (manifest !== undefined) return { outcome: 'sealed', manifest };
    // We hold the lease already: this run is retrying its claim, because the response to the first call was lost.
    if (latest?.value.state === 'held' && latest.value.holder === holder) {
      return { outcome: 'taken', fence: latest.value.fence, why: 'ours already' };
    }
    const decision = decideSlotClaim(latest?.value, ports.clock.now(), ports.isHolderGone);
    if (decision.outcome === 'running') return decision;
    if (decision.outcome === 'sealed') throw createLostManifestError(node, slot);
    const newestManifest = await readHeadManifest(ports.vault, log, node);
    const head = latest?.value.head ?? newestManifest?.value.seq ?? 0;
    // Use a fencing token above any in the slot's stored files: if leases were lost, those may have a higher one.
    const fence = Math.max(decision.fence, highestFence + 1);
    await putNextLeaseVersion(put, { node, slot }, latest, buildHeldLease(ports, { fence, head, holder }));
    return { outcome: 'taken', fence, why: decision.why };
  });
}

/** Call this before every effect of a run. Rejects with `StaleFence` if the attempt no longer has the slot. */
export async function confirmLease(ports: LeasePorts, attempt: Attempt): Promise<void> {
  // A parallel capture of this run may renew the lease first: only a new fence means a loss.
  await appendToLog(ports.vault, async (put) => {
    const latest = await readLatestLease(ports.vault, attempt.node, attempt.slot);
    if (latest?.value.fence !== attempt.fence || latest.value.state !== 'held')
      throw createStaleFenceError(attempt, latest?.value);
    if (needsRenewal(latest.value, ports.clock.now()))
      await putNextLeaseVersion(put, attempt, latest, buildHeldLease(ports, latest.value));
  });
}

/** Ends the lease. Does nothing if this attempt no longer holds it. */
export async function endLeaseIfHeld(
  ports: LeasePorts,
  attempt: Attempt,
  state: 'sealed' | 'failed',
  error?: Lease['error'],
): Promise<void> {
  await appendToLog(ports.vault, async (put) => {
    const latest = await readLatestLease(ports.vault, attempt.node, attempt.slot);
    if (latest?.value.fence !== attempt.fence || latest.value.state !== 'held') return;
    const lease: LeaseFields = { ...buildHeldLease(ports, latest.value), state, ...(error && { error }) };
    await putNextLeaseVersion(put, attempt, latest, lease);
  });
}

/**
 * Records that an attempt was refused before it began. Does nothing if the newest attempt ended with the same error.
 */
export async function recordRefusalAsFailedLease(
  ports: LeasePorts,
  log: ManifestLog<ManifestFields>,
  holder: string,
  slotRef: { readonly node: string; readonly slot: string },
  error: NonNullable<Lease['error']>,
): Promise<void> {
  const latest = await readLatestLease(ports.vault, slotRef.node, slotRef.slot);
  if (latest?.value.state === 'failed' && latest.value.error?.name === error.name) return;
  const claimed = await claimSlotLease(ports, log, holder, slotRef);
  if (claimed.outcome === 'taken') await endLeaseIfHeld(ports, { ...slotRef, fence: claimed.fence }, 'failed', error);
}

function buildHeldLease(
  ports: LeasePorts,
  { fence, head, holder }: { fence: number; head: number; holder: string },
): LeaseFields {
  const now = ports.clock.now();
  return {
    format: 'ledgerhold/lease/1',
    fence: Fence.parse(fence),
    head,
    holder,
    at: toInstant(now),
    expiresAt: toInstant(new Date(now.getTime() + LEASE_SECONDS * 1000)),
    state: 'held',
  };
}

/** The highest fence in the files of a slot; 0 if there are none. These files are never overwritten. */
async function findHighestFence(vault: Vault, prefix: string): Promise<number> {
  let newest = 0;
  for await (const { key } of vault.list(prefix)) {
    const [fence] = /^\d+(?=\/)/.exec(key.slice(prefix.length)) ?? [];
    newest = Math.max(newest, Number(fence ?? 0));
  }
  return newest;
}

/** SHA-256 of the canonical lease without its `check`. */
function computeLeaseChecksum({ check: _, ...lease }: Omit<Lease, 'check'> & { check?: string }): Sha256 {
  return sha256(toCanonicalBytes(lease));
}

/** Writes `fields` as the lease version after `latest`. */
function putNextLeaseVersion(
  put: PutRecord,
  slotRef: { readonly node: string; readonly slot: string },
  latest: Document<Lease> | undefined,
  fields: LeaseFields,
): Promise<Document<Lease>> {
  const node = NodeName.parse(slotRef.node);
  const slot = Slot.parse(slotRef.slot);
  const lease = { ...fields, node, slot, n: (latest?.value.n ?? 0) + 1 };
  return put(getLeaseKey(node, slot, lease.n), { ...lease, check: computeLeaseChecksum(lease) });
}

const createStaleFenceError = (attempt: Attempt, latest: Lease | undefined) =>
  new StaleFence(
    `attempt ${attempt.fence} at the backup of ${attempt.node} for ${attempt.slot} was taken over or has ended` +
      (latest === undefined ? '' : ` (attempt ${latest.fence} is ${latest.state}, by ${latest.holder})`),
    'Do nothing for this attempt. `ledgerhold status` shows which attempt has taken over.',
  );

const createLostManifestError = (node: string, slot: string) =>
  new StaleFence(
    `the backup of ${node} for ${slot} is recorded as finished, but its manifest is not in the vault`,
    'Run `ledgerhold verify --all`: a manifest has been removed.',
  );
