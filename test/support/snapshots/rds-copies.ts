import type { RDSClient } from '@aws-sdk/client-rds';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import type { RdsSource } from '#aws/snapshots/source.ts';
import { Fence, NetworkName, NodeName, Sha256, Slot } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import {
  buildRestoreTags,
  type CopyStep,
  type FoundCopy,
  getNextRdsRestoreStep,
  type RdsTarget,
} from '#core/restore/rds.ts';
import type { Vault } from '#core/vault.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';

/** A fake RDS with a clock that the test advances. */
export interface RdsFixture {
  readonly client: RDSClient;
  readonly vault: Vault;
  readonly now: () => Date;
  readonly pass: () => Promise<void> | void;
}

/** The order to back up a node that is named after its database. */
const buildCaptureOrder = (source: string): CaptureOrder => ({
  network: NetworkName.parse('acme'),
  node: NodeName.parse(source),
  protocol: 'splice',
  slot: Slot.parse('2026-11-01T00:00:00Z'),
  fence: Fence.parse(1),
  role: 'participant',
  component: 'participant' as CaptureOrder['component'],
  prefix: 'sets/any/runs/2026-11-01T00:00:00Z/1/',
  predecessors: [{ component: 'app' as CaptureOrder['component'], end: Sha256.parse('a'.repeat(64)) }],
});

/** The backup that the restored databases claim to come from. */
export const MANIFEST = { manifest: 'b'.repeat(64) };

/** Takes a snapshot as a backup does, and returns it as a restore target named `beside`. */
export async function captureRestoreTarget(source: RdsSource, beside: string, fixture: RdsFixture): Promise<RdsTarget> {
  const { client: rds, vault, now, pass } = fixture;
  const deps = { rds, vault, clock: { now } };
  const handle = await createRdsSource(source, deps).start?.(buildCaptureOrder(source.id));
  if (handle === undefined) throw new Error('a snapshot has a start');
  const tracker = createRdsTracker(deps);
  while (!(await tracker.poll(handle, 0)).ended) await pass();
  const [artifact] = (await tracker.finish(handle)).artifacts;
  if (artifact === undefined) throw new Error('a snapshot leaves its reference');
  return { kind: 'rds', snapshot: await readSnapshotReference(vault, artifact), beside };
}

/** Runs a restore's steps until it is done, or needs an operator. */
export async function runRestoreSteps(target: RdsTarget, { client, pass }: Omit<RdsFixture, 'vault' | 'now'>) {
  const copies = createSnapshotRestorer(client);
  const tags = buildRestoreTags(MANIFEST, target);
  const steps: CopyStep['next'][] = [];
  for (let polls = 0; polls < 20; polls += 1) {
    const found: FoundCopy | undefined = await copies.find(target);
    const step = getNextRdsRestoreStep(target, tags, found);
    if (steps.at(-1) !== step.next) steps.push(step.next);
    if (step.next === 'restore') await copies.restore(target, tags);
    else if (step.next === 'add-instance') await copies.addInstance(target, tags);
    else if (step.next === 'wait') await pass();
    else return { steps, step, found };
  }
  throw new Error(`no end after ${steps.join(', ')}`);
}
