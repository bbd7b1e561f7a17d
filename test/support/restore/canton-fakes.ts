import type { Run } from '#features/restore/contracts/recovery.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import type { Address, CantonWorld } from './canton-world.ts';
import type { FailoverWorld } from './failover-world.ts';
import { mockSource, replaceExports as replace } from './replace-exports.ts';
import type { VolumeWorld } from './volume-world.ts';

/**
 * Replaces PostgreSQL, pgBackRest, RDS, claims, the disk, the planner and the actions by those of the newest `CantonWorld`. The steps,
 * their checks, the loop and its record stay real. Call it before anything imports the restore feature.
 */
export async function loadCantonWorld(): Promise<typeof CantonWorld> {
  const world = () => loaded.CantonWorld.current;
  const close = async () => {};
  const openVault = async () => world().vault;
  mockSource('aws/snapshots/open', {
    openSnapshotRestorer: world,
    fetchRdsQuotas: async () => [],
    openRestoreNeeds: async () => ({ facts: undefined, describeGroup: async () => ({ exists: true }) }),
  });
  mockSource('aws/snapshots/versions', {
    fetchVersionHistory: async () => undefined,
    isClassOffered: async () => true,
  });
  mockSource('aws/account/permissions', { simulatePermissions: async () => 'IAM is not part of this world' });
  // Each module comes after those that it imports.
  await replace('io/postgres/sessions/session', {
    openSession: async (address: Address) => ({ ...world().openSession(address), close, [Symbol.asyncDispose]: close }),
  });
  await replace('io/postgres/sessions/snapshot', {
    openSnapshotWithoutNotes: async (address: Address) => {
      const facts = world().readFacts(address);
      return { queryFacts: async () => facts, close, [Symbol.asyncDispose]: close };
    },
  });
  await replace('io/postgres/servers/database-server', {
    withDatabaseServer: async (source: PostgresSource, _tools: unknown, work: (server: unknown) => unknown) =>
      work(world().connect(parseConnection(source))),
  });
  await replace('io/postgres/servers/collations', { queryCollationMismatches: async () => world().collations });
  await replace('io/postgres/servers/write-protection', { listUnprotectStatements: async () => [] });
  await replace('protocols/readers/server-databases', {
    listServerDatabases: async (source: PostgresSource) => world().listServerDatabases(parseConnection(source)),
  });
  const failover = () => world() as FailoverWorld;
  await replace('io/postgres/replication/standby', {
    queryIdlePrimary: async () => failover().idlePrimary,
    withStandbySnapshot: async (
      source: PostgresSource,
      _end: unknown,
      _tools: unknown,
      work: (query: unknown) => unknown,
    ) => ({
      state: failover().standby,
      result: await work(async () => world().readFacts(parseConnection(source))),
    }),
  });
  await replace('io/postgres/replication/promotion', {
    isSuperuser: async () => failover().isSuperuser,
    promoteStandby: async () => failover().promote(),
    queryPromotionTime: async () => (failover().standby.isPrimary ? world().now : undefined),
  });
  await replace('io/postgres/wal/archiver', { readArchiver: async () => ({ isOn: world().isArchiving }) });
  await replace('io/postgres/wal/restored', {
    readRecoveryStatus: async () => (world().isPromoted() ? { since: 0 } : { why: 'is not restored' }),
  });
  await replace('local/keys/key-file-signer', { createKeyFileSigner: async () => world().keys.signer });
  await replace('features/shared/state', {
    createStateStore: (_ctx: unknown, name: string) => ({
      read: async () => structuredClone(world().localState.get(name)),
      write: async (value: unknown) => void world().localState.set(name, structuredClone(value)),
    }),
  });
  await replace('features/shared/vaults', { openVault, openWritableVault: openVault, openPlanVault: openVault });
  await replace('features/restore/deployment/query-deployment', { findLedgerholdSystemdUnit: close });
  await replace('features/restore/deployment/systemd', { listDependentUnits: async () => [] });
  await replace('features/restore/deployment/open', {
    listDeploymentObstacles: async () => world().obstacles,
    openDeployment: () => ({ listServices: async () => world().listServices() }),
  });
  await replace('features/restore/kinds/volume/claims', {
    prepareReplacements: async () => (world() as VolumeWorld).listReplacements(),
  });
  const { buildVolumeSteps } = await import('#features/restore/kinds/volume/steps.ts');
  const withClaim: typeof buildVolumeSteps = (set, ...rest) =>
    buildVolumeSteps({ ...set, manifest: { ...set.manifest, facts: world().volumeFacts } }, ...rest);
  await replace('features/restore/kinds/volume/steps', { buildVolumeSteps: withClaim });
  const server = {
    stanza: 'main',
    data: '/data',
    parts: ['participant'],
    at: 0,
    recovery: { repo: 1, backup: 'F', stop: 'immediate' },
  };
  await replace('features/restore/kinds/pgbackrest/plan/backup-steps', {
    listBackupServers: () => (world().setup.isPhysical === true ? [server] : []),
  });
  await replace('features/restore/kinds/pgbackrest/server', {
    readFolderState: async () => ({ isRestored: world().hasPlannedData(), isRunning: world().isServerUp }),
    isPromoted: async () => world().isPromoted(),
    stopServer: async () => world().reboot(),
    restoreServer: async () => world().replaceData(),
    startServer: async () => world().doByHand('postgres-bank'),
    prepareServer: close,
    checkTablespacesKnown: async () => ({ state: 'done' }),
    waitForPromotion: close,
    resumeArchiving: close,
  });
  await replace('features/restore/kinds/dump/preconditions', {
    requireRoomAndRights: () => ({
      id: 'room',
      title: 'there is room',
      remedy: '',
      read: async () => ({ state: 'done' }),
    }),
  });
  await replace('features/restore/run/route', { planBestRoute: () => world().writePlan(), addMissingStanzas: close });
  await replace('features/restore/run/actions', {
    createRun: (ctx: Run['ctx'], _options: unknown, _fenced: unknown, notes: Run['notes']) => ({
      ...world().createRun(notes),
      ctx,
    }),
  });
  const loaded = await import('./canton-world.ts');
  return loaded.CantonWorld;
}
