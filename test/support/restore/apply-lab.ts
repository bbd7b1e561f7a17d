import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, jest } from '@jest/globals';
import { NodeName, toInstant } from '#core/names.ts';
import { buildRestorePlan, type PlannedTarget, type RestorePlan } from '#core/restore/plan.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { Run } from '#core/sets/run.ts';
import type { ApplyRequest } from '#features/restore/contracts/target.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { FakeDatabaseServer } from '../../fakes/database-server.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { mockSource, replaceExports } from './replace-exports.ts';

// Import this before any other code of a restore. `restore apply` and the backup are real; servers, RDS and claims are `lab`.

/** What a database holds. */
export interface Content {
  readonly role: string;
  readonly identity: string;
  readonly height: number;
  readonly readsFrom?: string[];
}
const ROLES = ['app', 'participant'];
export const toContent = (role: string, height: number, identity = 'bank::1'): Content => ({ role, identity, height });
export const BACKED_UP = 5;
export const LATER = 9;
const START = Date.parse('2026-11-01T00:00:00Z');

const createLab = () => ({
  now: START + 1000,
  vault: new MemoryVault(),
  server: new FakeDatabaseServer<Content>(),
  /** In RDS, by name. */
  instances: new Map<string, object>(ROLES.map((role) => [`db-${role}`, { resourceId: role, tags: {} }])),
  hasSnapshots: true,
  isClaimUsed: false,
  isClaimReplaced: false,
  loginError: undefined as Error | undefined,
  /** The table of contents of each dump. */
  entries: [] as object[],
  conflicts: [] as object[],
  /** Called when a dump is loaded, or an instance is created. */
  onLoaded: (_name: string): unknown => undefined,
});
export const lab = createLab();

const close = async () => {};
const openVault = async () => lab.vault;
const endpoint = { host: 'new.localhost', port: 1 };
mockSource('aws/snapshots/open', {
  openSnapshotRestorer: () => ({
    snapshot: async ({ snapshot: { tags } }: RdsTarget) =>
      lab.hasSnapshots ? { status: 'available', tags } : undefined,
    find: async ({ beside }: RdsTarget) => lab.instances.get(beside),
    listProxies: async () => [],
    listTies: async () => ({ ties: [], unchecked: [] }),
    restore: async ({ beside }: RdsTarget, tags: object) => {
      lab.instances.set(beside, { status: 'available', tags, members: [], endpoint });
      await lab.onLoaded(beside);
    },
  }),
});
const { pause } = await import('#local/timers.ts');
// RDS is asked again at once, and the watch for writers polls only where the restore tells it to.
await replaceExports('local/timers', {
  pause: (seconds: number, signal: AbortSignal) => pause(seconds === 4 || seconds >= 15 ? 0 : 600, signal),
});
await replaceExports('io/postgres/sessions/session', {
  openSession: async () => (lab.loginError ? Promise.reject(lab.loginError) : { close, [Symbol.asyncDispose]: close }),
});
await replaceExports('io/postgres/sessions/snapshot', {
  openSnapshotWithoutNotes: async ({ host, database }: Record<'host' | 'database', string>) => ({
    queryFacts: async () =>
      host === endpoint.host ? toContent(database, BACKED_UP) : (lab.server.find(database)?.content ?? {}),
    close,
    [Symbol.asyncDispose]: close,
  }),
});
await replaceExports('io/postgres/servers/database-server', {
  openDatabaseServer: async () => lab.server,
  withDatabaseServer: async (_source: unknown, _tools: unknown, work: (server: unknown) => unknown) => work(lab.server),
});
await replaceExports('io/postgres/restore', {
  openDumpForRestore: async () => ({ close, archive: { head: { entries: lab.entries } } }),
  isDatabaseEmpty: async (_source: unknown, name: string) => lab.server.find(name)?.content === undefined,
  queryDatabaseFacts: async (_source: unknown, name: string) => lab.server.find(name)?.content ?? {},
  restoreOpenedDump: async (
    _source: unknown,
    name: string,
    _dump: unknown,
    options: { as: string; onLoaded: (leftOut: [], runner: object) => Promise<void> },
  ) => {
    lab.server.change(name, { content: toContent(options.as, BACKED_UP) });
    // The restore then writes its mark through the server.
    await options.onLoaded([], { run: async () => 'no SQL here' });
    await lab.onLoaded(name);
  },
});
await replaceExports('io/postgres/restores/permissions', { queryNodeRoles: async () => ({ owners: [], writers: [] }) });
await replaceExports('local/keys/key-file-signer', { createKeyFileSigner: async () => keys.signer });
await replaceExports('features/shared/vaults', { openVault, openWritableVault: openVault, openPlanVault: openVault });
export const { prepareReplacements } = await import('#features/restore/kinds/volume/claims.ts');
const claim = {
  adopted: [],
  assertUnused: async () => {
    if (lab.isClaimUsed) throw new Error('a pod uses the claim');
  },
  replace: async () => void (lab.isClaimReplaced = true),
};
mockSource('features/restore/kinds/volume/claims', { prepareReplacements: async () => new Map([['data', claim]]) });
await replaceExports('features/restore/survey/changes', { describeChangesSincePlan: close });
await replaceExports('features/restore/survey/other-nodes', {
  findConflictsWithUnrestoredDatabases: async () => lab.conflicts,
});
const { applyRestore } = await import('#features/restore/apply/apply.ts');
const { canton } = await import('#protocols/canton/canton.ts');
const { loadCheckedSet } = await import('#vault/verify/verified-set.ts');
const { loadTestContext } = await import('../context.ts');
const { buildReading, generateKeys, runToyBackup } = await import('../sets/toy-sets.ts');
const { buildToySnapshotReference } = await import('../snapshots/sets.ts');

const toReading = ({ role, height, identity, readsFrom = [identity] }: Content) => ({
  readsFrom,
  ...buildReading(role, 'height', height),
  identity,
});
jest.spyOn(canton.positions, 'read').mockImplementation((role, facts) => {
  const content = facts as unknown as Content;
  return content.role === role ? toReading(content) : { status: 'refused', reason: `it is no ${role}` };
});
jest.replaceProperty(canton, 'laws', [
  {
    id: 'app-behind',
    lower: { role: 'app', counter: 'height' },
    upper: { role: 'participant', counter: 'height' },
    broken: 'the app is ahead',
  },
]);

const keys = generateKeys();
const clock = { now: () => new Date(++lab.now) };
const components = Run.shape.components.parse(ROLES.map((role) => ({ component: role, role })));

export const backUp = (node = 'bank', identity?: string) =>
  runToyBackup(
    { vault: lab.vault, keys, protocol: canton, now: clock.now },
    `backup-${lab.now}`,
    { node: NodeName.parse(node), protocol: 'canton', components },
    Object.fromEntries(ROLES.map((role) => [role, toReading(toContent(role, BACKED_UP, identity))])),
  );

lab.now = START;
await backUp();
const { objects } = lab.vault;
const set = await loadCheckedSet('bank', 1, {
  vault: lab.vault,
  publicKeys: [keys.publicKey],
  lookupProtocol: () => canton,
});

const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-apply-'));
writeFileSync(join(cwd, 'key.pem'), keys.privateKey, { mode: 0o600 });
afterAll(() => rmSync(cwd, { recursive: true }));

function loadContext(toComponent: (url: string, role: string) => object) {
  const parts = ROLES.map((role) => [role, toComponent(`postgres://u@127.0.0.1:1/${role}`, role)]);
  const nodes = [{ name: 'bank', protocol: 'canton', components: Object.fromEntries(parts) }];
  const usual = { network: 'toy-net', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...usual, nodes }));
  return loadTestContext({ cwd, clock, env: { XDG_STATE_HOME: cwd, PATH: cwd } });
}
export const inRds = await loadContext((url, role) => ({ rds: `db-${role}`, positions: { url } }));
export const ctx = await loadContext((url) => ({ postgres: { url } }));

beforeEach(() => {
  Object.assign(lab, createLab());
  for (const [key, bytes] of objects) lab.vault.objects.set(key, bytes);
  for (const role of ROLES) lab.server.add(role, toContent(role, LATER));
  Object.assign(ctx.config, { restore: undefined });
});

const TARGETS = {
  dump: (database) => ({ server: '127.0.0.1:1', database }),
  volume: (database) => ({ server: '127.0.0.1:1', database, volume: 'data' }),
  RDS: (component) => {
    const order = { ...set.manifest.value, fence: 1, component, predecessors: [] };
    return { snapshot: buildToySnapshotReference(order as never, 'instance', new Date(START)) };
  },
  node: () => ({ node: 'http://127.0.0.1:1' }),
  file: () => ({ how: 'by hand' }),
} satisfies Record<string, (component: string) => PlannedTarget>;
export type Route = keyof typeof TARGETS;

/** For a volume, a person has also brought the server back. */
export function planRoute(route: Route): RestorePlan {
  if (route === 'volume') for (const role of ROLES) lab.server.change(role, { content: toContent(role, BACKED_UP) });
  return buildRestorePlan({
    id: randomUUID(),
    createdAt: toInstant(clock.now()),
    vault: lab.vault.url,
    manifest: set.manifest,
    accepted: [],
    protocol: canton,
    artifacts: Object.fromEntries(set.proof.artifacts.map(({ component, artifact }) => [component, artifact])),
    targets: Object.fromEntries(ROLES.map((role) => [role, TARGETS[route](role)])),
    digest: sha256,
  });
}

export const apply = (plan: RestorePlan, request: Partial<ApplyRequest> = {}) =>
  applyRestore(plan.components[0]?.target.kind === 'rds' ? inRds : ctx, {
    plan,
    planFile: 'plan.json',
    fenced: {},
    ...request,
  });
