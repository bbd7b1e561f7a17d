import { CreateDBClusterSnapshotCommand, CreateDBSnapshotCommand, type RDSClient } from '@aws-sdk/client-rds';
import * as z from 'zod';
import { buildSnapshotName } from '#core/aws/deployed-names.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { Instant, toInstant } from '#core/names.ts';
import type { CaptureOrder, Polled } from '#core/ports.ts';
import { RESOURCE_ID_FACT } from '#core/restore/source-ids.ts';
import { ProbeResult } from '#core/sets/probed.ts';
import { type Artifact, Captured, type EndReceipt, PredecessorNotEnded, StartReceipt } from '#core/sets/receipts.ts';
import { parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import {
  assertSnapshotProgresses,
  getPollIntervalSeconds,
  isOriginalComplete,
  isSnapshotAvailableOrThrow,
  SnapshotFailed,
  STALL_WARNING_SECONDS,
} from '#core/snapshots/rds.ts';
import {
  addOwnerTags,
  addStackTags,
  buildSnapshotTags,
  formatRdsAddress,
  isLedgerholdTag,
  SNAPSHOT_CONTENT,
  SnapshotKind,
  SnapshotReference,
  SourceSettings,
  TAG,
} from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readLongestStallSeconds, trackStallSeconds } from '#vault/copies/seen-progress.ts';
import { getReceiptKey } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import type { CaptureTracker, DeployedSource } from '../sets/deployed-source.ts';
import { fetchSnapshotFacts, type SnapshotFacts, toRdsTags } from './describe.ts';
import { callRds, RdsRefused } from './errors.ts';
import { type RdsDeps, type RdsSource, requireUsableSource, translateSnapshotRefusal } from './source.ts';

/** The state that `poll` and `finish` need. It passes through the state machine, so it is small and has no secret. */
const Handle = z.strictObject({
  network: z.string(),
  node: z.string(),
  slot: z.string(),
  fence: z.int(),
  component: z.string(),
  /** Vault key under which the reference to the snapshot is stored once the snapshot is complete. */
  key: z.string(),
  kind: SnapshotKind,
  id: z.string(),
  source: z.string(),
  sourceArn: z.string(),
  startedAt: Instant,
  tags: z.record(z.string(), z.string()),
  settings: SourceSettings,
  origin: z.record(z.string(), z.string()).optional(),
  probed: ProbeResult.optional(),
});
type Handle = z.infer<typeof Handle>;

type TrackerDeps = Pick<RdsDeps, 'rds' | 'vault' | 'clock'>;

/** A component that is captured by an RDS snapshot. */
export const createRdsSource = (source: RdsSource, deps: RdsDeps): DeployedSource => ({
  kind: 'rds',
  at: formatRdsAddress(source),
  start: (order) => startRdsCapture(source, order, deps),
});

/** Requests a snapshot, or finds one that an earlier call made. Resolves to the handle for `createRdsTracker`. */
export async function startRdsCapture(
  { kind, id: source }: RdsSource,
  order: CaptureOrder,
  deps: RdsDeps,
): Promise<string> {
  const id = buildSnapshotName(kind, order, sha256);
  const tags = buildSnapshotTags(order, order.predecessors);
  // Check for an earlier snapshot first: while one is being created, the source reports itself as busy.
  const earlier = await findOwnSnapshot({ kind, id, source, tags }, deps.rds);
  const facts = await requireUsableSource(kind, source, deps, earlier !== undefined);
  const { network, node, slot, fence, component, prefix } = order;
  const handle: Handle = {
    network,
    node,
    slot,
    fence,
    component,
    kind,
    id,
    source,
    tags,
    key: `${prefix}${component}.snapshot.json`,
    sourceArn: facts.arn,
    startedAt: toInstant(earlier?.createdAt ?? deps.clock.now()),
    settings: facts.settings,
    origin: facts.origin,
    probed: earlier && order.probed ? { ...order.probed, inventory: undefined } : order.probed,
  };
  if (earlier === undefined) await createSnapshot(handle, deps);
  return JSON.stringify(handle);
}

/** The snapshot name is unique to this attempt. If it already exists, its tags must show that it is ours. */
async function createSnapshot(
  { kind, id, source, tags, settings }: Handle,
  { rds, ownerTags }: RdsDeps,
): Promise<void> {
  const Tags = toRdsTags(addOwnerTags(tags, addStackTags({ ...ownerTags, ...settings.tags }, tags[TAG.network])));
  try {
    await callRds(source, () =>
      kind === 'cluster'
        ? rds.send(
            new CreateDBClusterSnapshotCommand({ DBClusterSnapshotIdentifier: id, DBClusterIdentifier: source, Tags }),
          )
        : rds.send(new CreateDBSnapshotCommand({ DBSnapshotIdentifier: id, DBInstanceIdentifier: source, Tags })),
    );
  } catch (error) {
    if (!(error instanceof RdsRefused)) throw error;
    if (!/^DB(Cluster)?SnapshotAlreadyExists$/.test(error.code)) throw translateSnapshotRefusal(source, error);
    await findOwnSnapshot({ kind, id, source, tags }, rds);
  }
}

/** Finds the snapshot with this attempt's name. Throws `SnapshotFailed` if another attempt created it. */
async function findOwnSnapshot(
  expected: Pick<Handle, 'kind' | 'id' | 'source' | 'tags'>,
  rds: RDSClient,
): Promise<SnapshotFacts | undefined> {
  const found = await fetchSnapshotFacts(rds, expected.kind, expected.id);
  if (found !== undefined) assertSnapshotMatches(expected, found);
  return found;
}

/** Compares the tags, which name the slot, the attempt and the digests of its predecessors. */
function assertSnapshotMatches(
  { id, source, tags }: Pick<Handle, 'id' | 'source' | 'tags'>,
  found: SnapshotFacts,
): void {
  const names = new Set([...Object.keys(tags), ...Object.keys(found.tags).filter(isLedgerholdTag)]);
  const other = [...names].filter((name) => found.tags[name] !== tags[name]);
  if (found.source === source && other.length === 0) return;
  const what = found.source === source ? `with other tags (${other.join(', ')})` : `of ${found.source}`;
  throw new SnapshotFailed(
    `the snapshot ${id} already exists, ${what}: another attempt made it`,
    'Find out who creates snapshots with our names. Run the backup again: it uses another name.',
  );
}

/** Polls, finishes and verifies RDS snapshots after `start`. Needs nothing but the handle. */
export function createRdsTracker(deps: TrackerDeps): CaptureTracker {
  const parseHandle = (handle: string) => Handle.parse(JSON.parse(handle));
  return {
    poll: async (handle) => pollSnapshot(parseHandle(handle), deps),
    finish: async (handle) => storeFinishedSnapshotReference(parseHandle(handle), deps),
    attest: async (predecessor) => verifyPredecessorSnapshots(predecessor, deps),
  };
}

/** RDS does not promise to list a snapshot as soon as it has accepted the request. */
const MAX_INVISIBLE_SECONDS = 120;

async function pollSnapshot(handle: Handle, { rds, vault, clock }: TrackerDeps): Promise<Polled> {
  const facts = await fetchSnapshotFacts(rds, handle.kind, handle.id);
  const now = clock.now();
  const elapsed = (now.getTime() - Date.parse(handle.startedAt)) / 1000;
  const lookAgainSeconds = getPollIntervalSeconds(elapsed);
  if (facts === undefined && elapsed < MAX_INVISIBLE_SECONDS)
    return { ended: false, progress: { bytes: 0, message: 'not listed yet' }, lookAgainSeconds };
  const found = requireOwnSnapshot(handle, facts);
  const ended = isSnapshotAvailableOrThrow(handle.id, found.status);
  const stalledSeconds = ended ? 0 : await trackStallSeconds(vault, handle, found.percent, now);
  assertSnapshotProgresses(handle.id, stalledSeconds);
  const warning = `snapshot ${handle.id} is at ${found.percent} %, without progress for ${Math.floor(stalledSeconds / 60)} minutes`;
  return {
    ended,
    progress: { bytes: 0, message: `${found.percent} %` },
    lookAgainSeconds,
    ...(stalledSeconds >= STALL_WARNING_SECONDS && { warning }),
  };
}

async function storeFinishedSnapshotReference(handle: Handle, { rds, vault, clock }: TrackerDeps) {
  const found = requireOwnSnapshot(handle, await fetchSnapshotFacts(rds, handle.kind, handle.id));
  if (!isSnapshotAvailableOrThrow(handle.id, found.status)) {
    throw new SnapshotFailed(`snapshot ${handle.id} is not available any more`, 'Run the backup again.');
  }
  const { engine, engineVersion } = found;
  const stalledSeconds = await readLongestStallSeconds(vault, handle, clock.now());
  return Captured.parse({
    startedAt: await findStartTime(handle, found, vault),
    endedAt: clock.now().toISOString(),
    artifacts: [await storeReference(vault, handle.key, buildSnapshotReference(handle, found))],
    versions: { engine: `${engine} ${engineVersion}` },
    ...(handle.probed?.reading && { reading: handle.probed.reading }),
    notes: {
      ...handle.origin,
      ...handle.probed?.inventory,
      ...handle.probed?.notes,
      ...(stalledSeconds >= STALL_WARNING_SECONDS && {
        'snapshot.stoodStill': `${Math.floor(stalledSeconds / 60)} minutes`,
      }),
      ...(found.resourceId !== undefined && { [RESOURCE_ID_FACT]: found.resourceId }),
      ...(found.kmsKey !== undefined && { sealedWith: found.kmsKey }),
    },
  });
}

/**
 * RDS reports no time for an instance's unfinished snapshot, so a repeated start has noted its own, which is too late.
 * The start receipt bounds the correction, because RDS's clock may differ from ours.
 */
async function findStartTime(handle: Handle, { createdAt }: SnapshotFacts, vault: Vault): Promise<Instant> {
  const noted = Date.parse(handle.startedAt);
  if (createdAt === undefined || createdAt.getTime() >= noted) return handle.startedAt;

  const receipt = await readDocument(vault, getReceiptKey(handle, handle.component, 'start'), StartReceipt);
  const earliest = receipt === undefined ? 0 : Date.parse(receipt.value.startedAt);
  return toInstant(new Date(Math.min(noted, Math.max(earliest, createdAt.getTime()))));
}

function requireOwnSnapshot(handle: Handle, found: SnapshotFacts | undefined): SnapshotFacts {
  if (found === undefined) {
    throw new SnapshotFailed(
      `snapshot ${handle.id} was deleted during the run`,
      'Find out who deleted it (CloudTrail: DeleteDBSnapshot); the next run makes a new one.',
    );
  }
  assertSnapshotMatches(handle, found);
  return found;
}

function buildSnapshotReference(handle: Handle, found: SnapshotFacts): SnapshotReference {
  const { startedAt, key: _, origin: _origin, probed: _probed, ...rest } = handle;
  return SnapshotReference.parse({
    format: 'ledgerhold/rds-snapshot/1',
    ...rest,
    arn: found.arn,
    engine: found.engine,
    engineVersion: found.engineVersion,
    createdAt: found.createdAt?.toISOString() ?? startedAt,
    allocatedGibibytes: found.allocatedGibibytes,
    kmsKey: found.kmsKey ?? null,
  });
}

/**
 * Writes the snapshot reference to the vault. The file may already exist, from a retried step or from another component
 * that shares the snapshot. The source's settings may have changed since then, so the stored settings win.
 */
async function storeReference(vault: Vault, key: string, reference: SnapshotReference): Promise<Artifact> {
  const isNew = await vault.putOnce(key, toCanonicalBytes(reference));
  const stored = isNew ? reference : (await readDocument(vault, key, SnapshotReference))?.value;
  const bytes = toCanonicalBytes({ ...reference, settings: stored?.settings ?? reference.settings });
  const digest = sha256(bytes);
  const size = bytes.length;
  if (!isNew) await readSnapshotReference(vault, { key, sha256: digest });
  return { key, size, sha256: digest, content: SNAPSHOT_CONTENT, encodings: [], plain: { size, sha256: digest } };
}

async function verifyPredecessorSnapshots(predecessor: EndReceipt, { rds, vault }: TrackerDeps): Promise<void> {
  for (const artifact of predecessor.artifacts) {
    if (artifact.content !== SNAPSHOT_CONTENT) continue;
    const { kind, id, arn, source, tags, ...about } = await readSnapshotReference(vault, artifact);
    const fields = ['network', 'node', 'slot', 'fence', 'component'] as const;
    const made = { ...predecessor, component: parseComponentFromReferenceKey(artifact.key) };
    const foreign = fields.some((field) => about[field] !== made[field]);
    if (foreign) throw createPredecessorNotEndedError(predecessor, `${artifact.key} is about another backup`);
    const found = await fetchSnapshotFacts(rds, kind, id);
    if (found === undefined || found.arn !== arn)
      throw createPredecessorNotEndedError(predecessor, `its snapshot ${id} is gone`);
    if (!isOriginalComplete(found.status))
      throw createPredecessorNotEndedError(predecessor, `its snapshot ${id} is ${found.status}`);
    assertSnapshotMatches({ id, source, tags }, found);
  }
}

const createPredecessorNotEndedError = ({ component }: EndReceipt, why: string) =>
  new PredecessorNotEnded(
    `${component} has ended by its receipt, but ${why}`,
    'Find out who deletes snapshots or writes to the vault; then run the whole backup again.',
  );
