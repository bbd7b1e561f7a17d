import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { ManagedSnapshot } from '#core/snapshots/janitor.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { readBackNode } from '#vault/read-back/read-back.ts';
import type { RetentionRequest } from '#vault/retention/retain.ts';
import { findMissingRdsSnapshots } from '#vault/sets/status.ts';
import { behavesLikeABackupKind, type Sabotage } from '../../conformance/behaves-like-a-backup-kind.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

function ignoreOutage(error: unknown): undefined {
  if (!(error instanceof VaultUnavailable)) throw error;
}

const ask = (node: ReturnType<typeof createNotedNode>, list = (): Partial<RetentionRequest> => ({})) => ({
  readBack: async () => {
    // Five days make every read due.
    node.wait(5);
    const request = { node: 'toy-1', kind: 'sets', bytesPerDay: 1e6 } as const;
    const read = async () => readBackNode({ ...node, trust: await node.readTrust() }, request);
    await read().catch(ignoreOutage);
  },
  readRecovery: () => node.readRecovery().catch(ignoreOutage),
  plan: async () => [await node.choose()],
  listExpiring: async () => {
    const kept = await node.listKept(list()).catch(ignoreOutage);
    return [1, 2].filter((seq) => kept?.includes(seq) === false);
  },
});

behavesLikeABackupKind('plain files', { canBeRead: true }, () => {
  const node = createNotedNode();
  const { vault } = node;
  const spoil =
    (change: (key: string, bytes: Uint8Array) => unknown): Sabotage =>
    async () => {
      const [key = '', bytes = new Uint8Array()] = [...vault.objects].findLast(([each]) => each.endsWith('.bin')) ?? [];
      change(key, bytes);
      return async () => vault.objects.set(key, bytes);
    };
  return {
    ...ask(node),
    takeBackups: async () => {
      for (const _ of [1, 2]) await node.backUp({ resourceId: 'old' });
      return 2;
    },
    faults: {
      'a file is gone': spoil((key) => vault.objects.delete(key)),
      'a file has changed': spoil((key, bytes) => vault.objects.set(key, bytes.toReversed())),
    },
    cutOff: async () => {
      const get = vault.get.bind(vault);
      vault.get = () => Promise.reject(new VaultUnavailable('no answer', 'Wait.'));
      return async () => Object.assign(vault, { get });
    },
    backUpEmptySource: () => node.backUp({ resourceId: 'new' }),
  };
});

behavesLikeABackupKind('RDS snapshots', { canBeRead: false }, () => {
  let snapshots: ManagedSnapshot[] | undefined = [];
  const verifySnapshots = async (manifest: Manifest) =>
    snapshots === undefined
      ? [{ level: 'unknown', code: 'SNAPSHOT_UNSEEN', about: 'RDS', text: 'no answer' } as const]
      : findMissingRdsSnapshots(
          manifest,
          new Set(snapshots.flatMap((each) => (each.status === 'available' ? each.id : []))),
        );
  const node = createNotedNode({ isInRds: true, verifySnapshots });
  const backUp = async (seq: number, resourceId: string) => {
    await node.backUp({ resourceId });
    const { value } = (await readManifest(node.vault, 'toy-1', seq)) ?? {};
    if (value === undefined) throw new Error(`backup ${seq} was not stored`);
    for (const { component } of value.components)
      snapshots?.push({
        ...value,
        kind: 'instance',
        id: buildSnapshotId({ ...value, component }, sha256),
        status: 'available',
      });
    return seq;
  };
  const change =
    (edit: (all: ManagedSnapshot[]) => typeof snapshots): Sabotage =>
    async () => {
      const before = snapshots;
      snapshots = edit(before ?? []);
      return async () => void (snapshots = before);
    };
  return {
    ...ask(node, () => (snapshots ? { snapshots } : {})),
    takeBackups: () => backUp(1, 'old').then(() => backUp(2, 'old')),
    faults: {
      'a snapshot is gone': change((all) => all.slice(0, -1)),
      'a snapshot has failed': change((all) => all.map((each, n) => (n === 3 ? { ...each, status: 'failed' } : each))),
    },
    cutOff: change(() => undefined),
    backUpEmptySource: () => backUp(3, 'new'),
  };
});
