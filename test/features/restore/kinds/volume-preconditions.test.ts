import { beforeEach, expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { ClaimNotReplaced, KubectlFailed } from '#io/volumes/errors.ts';
import { mockSource, replaceExports } from '#test/support/restore/replace-exports.ts';

const toPod = (name: string, claimName: string, ip?: string) => ({
  metadata: { name },
  spec: { volumes: [{ persistentVolumeClaim: { claimName } }] },
  status: { podIPs: ip === undefined ? [] : [{ ip }] },
});

const UNCHANGED = {
  claim: 'data',
  /** Undefined if the server is lost. */
  version: 'PostgreSQL 14.9 on x86_64' as string | undefined,
  pods: [toPod('pg-0', 'data', '10.0.0.1')],
  /** With which the checks of the replacement fail. */
  failure: undefined as Error | undefined,
};
let site = UNCHANGED;

await replaceExports('io/postgres/sessions/session', {
  openSession: async () => {
    if (site.version === undefined) throw new DatabaseUnavailable('connect ECONNREFUSED', 'Start it.');
    return { queryRows: async () => [['10.0.0.1', site.version]], [Symbol.asyncDispose]: async () => {} };
  },
});
await replaceExports('io/volumes/kubectl', { createKubectl: () => ({ runJson: async () => ({ items: site.pods }) }) });
await replaceExports('features/shared/vaults', { openPlanVault: async () => {} });
await replaceExports('features/shared/decryption', { openDecryption: async () => {} });
mockSource('features/restore/kinds/volume/claims', {
  prepareReplacements: async () => (site.failure === undefined ? new Map() : Promise.reject(site.failure)),
});
const { listVolumeConditions } = await import('#features/restore/kinds/volume/preconditions.ts');

beforeEach(() => {
  site = UNCHANGED;
});

function read(change: Partial<typeof UNCHANGED>, done: string[] = []) {
  site = { ...UNCHANGED, ...change };
  const facts = { 'db.volumeSnapshot': 'canton/backup-1', 'db.volumeClaim': 'canton/data', 'db.server': '14.2' };
  const volume = { namespace: 'canton', claim: site.claim };
  const node = {
    name: 'bank',
    config: { protocol: 'canton', components: { db: { postgres: { volume } } } },
    deployment: { kubernetes: { postgres: ['pg'] } },
    prepared: { databases: new Map([['db', { url: 'postgres://u@127.0.0.1:1/db' }]]) },
    sets: [{ plan: { node: 'bank', seq: 1, set: 'bank/1', components: [{ component: 'db' }] }, manifest: { facts } }],
  } as unknown as RecoveredNode;
  const run = { ctx: { report: () => {} }, notes: createNotes(), done } as unknown as RunState;
  return listVolumeConditions(node)[0]?.read(run);
}

test.each<[string, Partial<typeof UNCHANGED>]>([
  ['is unchanged', {}],
  ['is lost with its namespace', { version: undefined, pods: [] }],
  ['is down', { version: undefined, pods: [toPod('pg-0', 'data'), toPod('other-0', 'other')] }],
])('a server that %s needs no confirmation', async (_, change) => {
  expect(await read(change)).toEqual({ state: 'done' });
});

test.each<[string, Partial<typeof UNCHANGED>, string]>([
  ['answers from another claim', { pods: [toPod('pg-0', 'data'), toPod('new-0', 'new', '10.0.0.1')] }, 'mounts new'],
  ['is down on another claim', { version: undefined, pods: [toPod('pg-0', 'new')] }, 'mounts new instead of data'],
  ['answers through a forwarded port', { pods: [toPod('new-0', 'new')] }, 'no pod mounts data'],
  ['has another major version', { version: 'PostgreSQL 18.1 on x86_64' }, 'PostgreSQL 14, and its server now runs'],
])('a server that %s is refused, unless a person overrules that', async (_, change, detail) => {
  expect(await read(change)).toEqual({ state: 'not-done', detail: expect.stringContaining(detail) });
  expect(await read(change, ['snapshots-bank-1'])).toEqual({ state: 'done' });
});

test('a config that names another claim is refused with both names', async () => {
  await expect(read({ claim: 'new' })).rejects.toThrow(/canton\/data.*canton\/new/);
});

test('what would keep the claim from being replaced is refused, and a silent cluster is left to a person', async () => {
  const failure = new ClaimNotReplaced('canton/data', 'this account may not delete it', 'Grant that.');
  await expect(read({ failure })).rejects.toBe(failure);

  expect(await read({ failure: new KubectlFailed('kubectl get', 'timeout') })).toMatchObject({ state: 'unknown' });
});
