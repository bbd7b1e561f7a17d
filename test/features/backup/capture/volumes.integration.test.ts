import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { PendingSnapshot } from '#core/sets/volumes.ts';
import { snapshotKubernetesVolumes } from '#features/backup/capture/volumes.ts';
import type { ClaimedVolume } from '#protocols/schema/volumes.ts';

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-cut-'));
  for (const name of ['claims/shared', 'snapshots']) await mkdir(join(folder, name), { recursive: true });
  const kubectl = resolve('test/io/volumes/kubectl.mjs');
  await writeFile(join(folder, 'kubectl'), `#!/bin/sh\nexec '${process.execPath}' '${kubectl}' "$@"\n`, {
    mode: 0o755,
  });
});
afterEach(() => rm(folder, { recursive: true }));

const on = (claim: string): ClaimedVolume => ({ namespace: 'canton', claim, readyWithin: 60 });

function cut(volumes: Readonly<Record<string, ClaimedVolume>>, begun: PendingSnapshot[] = []) {
  const environment = { ...process.env, CLUSTER: folder, PATH: `${folder}:${process.env['PATH']}` };
  const attempt = { network: 'acme', node: 'node-1', slot: 'slot-1', fence: 1 };
  const { signal } = new AbortController();
  const onBegun = (snapshot: PendingSnapshot) => void begun.push(snapshot);
  return snapshotKubernetesVolumes(new Map(Object.entries(volumes)), { attempt, environment, signal, onBegun });
}

test('databases on one volume share a snapshot', async () => {
  const snapshots = await cut({ participant: on('shared'), sequencer: on('shared') });
  expect(snapshots.get('participant')).toBe(snapshots.get('sequencer'));
  expect((await readdir(join(folder, 'snapshots'))).filter((file) => file.endsWith('.json'))).toHaveLength(1);
});

test('if one volume is missing, the snapshots already taken of the others can be deleted', async () => {
  const begun: PendingSnapshot[] = [];
  const cutting = cut({ participant: on('shared'), sequencer: on('missing') }, begun);
  await expect(cutting).rejects.toThrow('"missing" not found');
  for (const snapshot of begun) await snapshot.remove();
  expect([begun.length, await readdir(join(folder, 'snapshots'))]).toEqual([1, []]);
});
