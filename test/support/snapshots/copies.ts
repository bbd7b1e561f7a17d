import type { DBSnapshot } from '@aws-sdk/client-rds';
import { createIntermediateCopier, createRdsCopier } from '#aws/snapshots/copier.ts';
import { buildSnapshotCopyOrder, SnapshotCopy, type UncopiedSnapshot } from '#core/copies/copies.ts';
import { type Instant, NodeName } from '#core/names.ts';
import type { LogFields } from '#core/ports.ts';
import type { ExtraCause } from '#core/sets/extra-backup.ts';
import type { Reason } from '#core/sets/manifest.ts';
import type { SnapshotReference } from '#core/snapshots/snapshots.ts';
import { parseStepOutput } from '#core/step.ts';
import { copySnapshots } from '#lambdas/copy-snapshots/contract.ts';
import { run } from '#lambdas/copy-snapshots/run.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import { getSnapshotCopyKey } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { listManifestSeqs, readManifest } from '#vault/logs/manifests.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { buildToyRun, createToySteps, generateKeys } from '../sets/toy-sets.ts';
import { createSnapshotCaptures } from './sets.ts';

export const FIRST = '111111111111';
export const SECOND = '222222222222';
export const KEY = `arn:aws:kms:eu-central-1:${FIRST}:key/11111111-1111-1111-1111-111111111111`;
export const INTERMEDIATE_KEY = `arn:aws:kms:eu-central-1:${FIRST}:key/intermediate`;

export const createFakeIntermediateCopier = ({ client, state }: FakeRds, network: string) =>
  createIntermediateCopier({
    rds: client({ maxAttempts: 1 }),
    network,
    key: INTERMEDIATE_KEY,
    isAwsManagedKey: async (key) => state.defaultKeys.has(key),
  });

/** Makes a copy look as 0.10.0 has made it. */
export function removeArrivalTag(shape: Pick<DBSnapshot, 'TagList'>): void {
  shape.TagList = shape.TagList?.filter(({ Key }) => Key !== 'ledgerhold:copied-at');
}

const kinds = { app: 'instance', ledger: 'cluster' } as const;
/** The keys that sign the backups of `seal`. */
export const keys = generateKeys();

/** Two accounts, each with a vault and an RDS. A backup has two snapshots: of an instance and of a cluster. */
export function createTwoAccounts({ account = SECOND, region = 'eu-west-1', intermediateCopies = false } = {}) {
  let time = Date.parse('2026-11-01T00:00:00Z');
  const now = () => new Date(time);
  const here = createFakeRds({ now });
  const sharesQuota = account === FIRST && region === here.state.region;
  const there = sharesQuota ? here : createFakeRds({ now, account, region });
  there.state.elsewhere.push(here.state);
  here.addInstance('db-app', { KmsKeyId: KEY });
  here.addCluster('db-ledger', { KmsKeyId: KEY });
  const vault = new MemoryVault();
  const second = new MemoryVault();
  const key = `arn:aws:kms:${region}:${account}:alias/ledgerhold-toy-net_Second`;
  const copier = createRdsCopier({
    here: here.client({ maxAttempts: 1 }),
    there: there.client({ maxAttempts: 1 }),
    key,
    shareWith: account === FIRST ? undefined : account,
  });
  const notes: [string, LogFields][] = [];
  const failures: LogFields[] = [];
  const journal = {
    note: (what: string, about: LogFields) => void notes.push([what, about]),
    failure: (_: string, about: LogFields) => void failures.push(about),
  };
  const intermediates = intermediateCopies ? createFakeIntermediateCopier(here, 'toy-net') : undefined;
  const reserved = { instance: 1, cluster: 1 };
  const place = { sharesQuota, secondRegion: region };
  const ports = { vault, second, copier, intermediates, reserved, ...place, clock: { now }, journal };
  const look = async (minutes = 20, lacking?: readonly UncopiedSnapshot[]) => {
    const snapshots = [...(lacking ?? (await listUncopiedSnapshots(vault, second, 100)))];
    const lookUntil = new Date(time + minutes * 60_000).toISOString() as Instant;
    return parseStepOutput(copySnapshots, await run({ snapshots, lookUntil }, ports));
  };
  return {
    here,
    there,
    vault,
    second,
    keys,
    key,
    copier,
    ports,
    notes,
    failures,
    look,
    now,
    pass: (seconds: number) => void (time += seconds * 1000),
    seal: async (slot: string, kmsKey: string | null = KEY) => seal(slot, { here, vault, now, kmsKey }),
    shared: () => [...here.state.shared.values()].flatMap((accounts) => [...accounts]),
    copies: () => [...there.state.snapshots.values(), ...there.state.clusterSnapshots.values()],
  };
}

/** Takes a backup, and creates its snapshots in the first account. */
export async function seal(
  slot: string,
  {
    here,
    vault,
    now,
    kmsKey,
    reason = 'manual',
    extra,
  }: Pick<ReturnType<typeof createTwoAccounts>, 'here' | 'vault' | 'now'> & {
    kmsKey: string | null;
    reason?: Reason;
    extra?: ExtraCause;
  },
): Promise<void> {
  const run = buildToyRun(slot, { reason, ...(extra && { extra }) });
  const steps = createToySteps({ vault, keys, now }, run);
  const ports = { ...steps.ports, captures: createSnapshotCaptures(vault, kinds, now, kmsKey) };
  const { fence } = await steps.claim();
  for (const ticket of (await planWaves({ run, fence }, ports)).waves.flat()) {
    const { handle } = await startCapture({ ticket, components: run.components }, ports);
    await finishCapture({ ticket, handle }, ports);
  }
  await steps.seal();
  for (const reference of await listSnapshotReferences(vault)) await ensureSnapshot(here, reference);
}

async function ensureSnapshot(here: ReturnType<typeof createFakeRds>, { id, kind, source, tags }: SnapshotReference) {
  const { state } = here;
  if (state.snapshots.has(id) || state.clusterSnapshots.has(id)) return;
  const Tags = Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  const action = kind === 'cluster' ? 'CreateDBClusterSnapshot' : 'CreateDBSnapshot';
  const names =
    kind === 'cluster'
      ? { DBClusterSnapshotIdentifier: id, DBClusterIdentifier: source }
      : { DBSnapshotIdentifier: id, DBInstanceIdentifier: source };
  const before = state.course;
  state.course = () => () => ({ status: 'available', percent: 100 });
  await here.call(action, { ...names, Tags });
  state.course = before;
  here.log.length = 0;
}

/** The snapshot references of all backups, oldest first. */
export async function listSnapshotReferences(vault: MemoryVault): Promise<SnapshotReference[]> {
  return (await listCopyOrders(vault)).map(({ reference }) => reference);
}

export async function listCopyOrders(vault: MemoryVault) {
  const node = NodeName.parse('toy-1');
  const found = [];
  for (const seq of await listManifestSeqs(vault, node)) {
    const { components = [] } = (await readManifest(vault, node, seq))?.value ?? {};
    for (const { artifacts, end } of components) {
      for (const artifact of artifacts) {
        const reference = await readSnapshotReference(vault, artifact);
        const of = { set: `${node}/${seq}`, receipt: end.sha256 };
        found.push({ reference, artifact, order: buildSnapshotCopyOrder(reference, artifact.sha256, of) });
      }
    }
  }
  return found;
}

/** The second vault's records of snapshot copies, by component. */
export async function readCopyRecords(
  second: MemoryVault,
  slot: string,
): Promise<Record<string, SnapshotCopy | undefined>> {
  const read = async (component: string) =>
    (await readDocument(second, getSnapshotCopyKey({ node: 'toy-1', slot, fence: 1 }, component), SnapshotCopy))?.value;
  return { app: await read('app'), ledger: await read('ledger') };
}
