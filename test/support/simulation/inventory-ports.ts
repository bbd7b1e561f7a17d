import { Readable } from 'node:stream';
import { buildSnapshotId } from '#core/aws/deployed-names.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import { toInstant } from '#core/names.ts';
import type { CaptureOrder, Encryption } from '#core/ports.ts';
import { buildEncryptionNote } from '#core/rotation/node-keys.ts';
import { PGBACKREST_BACKUP, PGBACKREST_FACT } from '#core/sets/pgbackrest.ts';
import type { Reading } from '#core/sets/positions.ts';
import { Captured } from '#core/sets/receipts.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { SNAPSHOT_CONTENT } from '#core/snapshots/snapshots.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import type { LocalCapture } from '#features/backup/capture/captures.ts';
import { type DatedDump, loadDumpFiles } from '#features/backup/import/dump-files.ts';
import { createComponentCaptureFactory } from '#features/backup/node-captures.ts';
import { readCurrentPosition } from '#features/restore/survey/parts.ts';
import { createReceivers } from '#features/serve/notifications/receivers.ts';
import { createSnapshotLister } from '#features/shared/inventory/inventory.ts';
import { openRdsJanitor } from '#features/shared/inventory/node-snapshots.ts';
import { openStore, openVault, openVaultToFill } from '#features/shared/vaults.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { PgBackRestFailed, runPgBackRest } from '#io/postgres/wal/repository.ts';
import { verifyRepository } from '#io/postgres/wal/verify.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { NETWORK } from './config.ts';
import { type InventorySimulation, STANZA } from './inventory.ts';
import { replaceFunction } from './replace-function.ts';
import type { ToyDump } from './restores.ts';
import { type Access, openStoreAsVault, type Store } from './store.ts';
import { VersionedStore } from './versioned-store.ts';

/** Gives the simulation its stores, its node, RDS, pgBackRest and a pager. Returns the function that undoes this. */
export function installInventoryPorts(sim: InventorySimulation): () => void {
  const undo = [
    replaceFunction(openStore, () => async ({ folder, s3 }) => {
      const vault = openSimulatedVault(sim, (folder ?? s3?.bucket)?.endsWith('second') ? sim.second : sim.vault);
      return { vault, janitor: vault, probe: async () => true, testUpload: async () => ({ bytes: 0 }) };
    }),
    replaceFunction(openVaultToFill, () => openVault),
    replaceFunction(
      readCurrentPosition,
      () =>
        async ({ component }) =>
          readPosition(sim, component),
    ),
    replaceFunction(
      createComponentCaptureFactory,
      () => (_ctx, _node, ports) => (component) => createCapture(sim, component, ports.encryption),
    ),
    replaceFunction(loadDumpFiles, () => async () => {
      const dump = { at: toInstant(new Date(sim.readLedger().dataAt)), isFileTime: false } as DatedDump;
      return new Map(sim.components.map((component) => [component, dump]));
    }),
    replaceFunction(createReceivers, () => () => [
      [
        'webhook',
        {
          name: 'the pager',
          send: async ({ node, alarm, state, what }) => {
            sim.log(`    ${alarm} ${state === 'raised' ? `is raised: ${what}` : 'ends'}`);
            if (state !== 'raised') return void sim.alarms.delete(`${node} ${alarm}`);
            sim.alarms.add(`${node} ${alarm}`);
            sim.calls.push(alarm);
          },
        },
      ],
    ]),
    ...installRds(sim),
    ...installPgBackRest(sim),
  ];
  return () => {
    for (const each of undo) each();
  };
}

function openSimulatedVault(sim: InventorySimulation, store: Store) {
  const access: Access = {
    now: () => new Date(sim.trueTime),
    change: async (work) => work(),
    onPut: (...written) => sim.recordPut(...written),
  };
  const vault = openStoreAsVault(store, access);
  const orFail = <Item>(list: (prefix: string, startAfter?: string) => AsyncIterable<Item>) =>
    async function* (prefix: string, startAfter?: string) {
      if (sim.failingListing === store) throw new VaultUnavailable(`${store.url} denies listings`, 'Allow them.');
      yield* list(prefix, startAfter);
    };
  const versions: Pick<Vault, 'versions'> =
    store instanceof VersionedStore ? { versions: { ...store.versions, list: orFail(store.versions.list) } } : {};
  return { ...vault, list: orFail(vault.list), ...versions };
}

function readPosition(sim: InventorySimulation, component: string): Reading {
  const isApp = component === 'app';
  const name = isApp ? 'ingested-offset' : 'ledger-end';
  const counter = { name, value: String(sim.readLedger().to), unit: 'offset', source: 'simulation' } as const;
  return { status: 'known', role: component, identity: isApp ? null : IDENTITY, counters: [counter] };
}

const IDENTITY = 'PAR::validator::1220ab';

/** What a capture stores in the vault. */
interface Content {
  readonly suffix: string;
  readonly content: string;
  readonly body: Uint8Array;
  readonly notes?: Record<string, string>;
  readonly outside?: string;
}

function createCapture(sim: InventorySimulation, component: string, encryption: Encryption): LocalCapture {
  const isInRds = sim.variant.kind === 'RDS snapshots';
  const take = { dumps: takeDump, 'RDS snapshots': takeSnapshot, 'pgBackRest backups': takeRepositoryBackup };
  return {
    source: isInRds
      ? { kind: 'rds', at: 'rds:instance:ledger' }
      : { kind: 'postgres', at: `postgres://db.invalid:5432/${component}` },
    take: async (order) => {
      const ledger = sim.readLedger();
      const reading = readPosition(sim, component);
      const { suffix, content, body, notes, outside } = take[sim.variant.kind](sim, order, reading);
      const key = `${order.prefix}${component}${suffix}`;
      const used = outside === undefined ? encryption : noEncryption;
      const form = { content, compress: 'none', encryption: used, context: {} } as const;
      const artifact = await storeArtifact(openSimulatedVault(sim, sim.vault), key, Readable.from([body]), form);
      const bytes = sim.vault.get(artifact.key)?.bytes ?? body;
      const recipient = used.recipients?.[0];
      sim.parts.set(artifact.key, { component, key: artifact.key, bytes, outside, recipient, ...ledger });
      const range = { prunedUpTo: String(ledger.after), historyEnd: String(ledger.to), identity: IDENTITY };
      const at = new Date(ledger.dataAt).toISOString();
      const allNotes = {
        ...buildEncryptionNote(used),
        ...(component === 'participant' && range),
        ...(sim.importedAt !== undefined && { imported: 'dump.sql' }),
        ...notes,
      };
      return Captured.parse({
        startedAt: at,
        endedAt: at,
        artifacts: [artifact],
        reading,
        versions: {},
        notes: allNotes,
      });
    },
  };
}

function takeDump(sim: InventorySimulation, _: CaptureOrder, reading: Reading): Content {
  const dump: ToyDump = { reading, loads: true, takenAt: sim.trueTime };
  return { suffix: '.dump', content: 'pg_dump-custom', body: Buffer.from(JSON.stringify(dump)) };
}

function takeSnapshot(sim: InventorySimulation, order: CaptureOrder): Content {
  const { network, node, slot, fence, component } = order;
  const id = buildSnapshotId(order, sha256);
  sim.outside.set(id, { node, slot, fence, needs: [] });
  const account = 'arn:aws:rds:eu-west-1:111111111111';
  const body = toCanonicalBytes({
    format: 'ledgerhold/rds-snapshot/1',
    network,
    node,
    slot,
    fence,
    component,
    kind: 'instance',
    id,
    arn: `${account}:snapshot:${id}`,
    source: 'ledger',
    sourceArn: `${account}:db:ledger`,
    engine: 'postgres',
    engineVersion: '16.4',
    createdAt: new Date(sim.trueTime).toISOString(),
    allocatedGibibytes: 20,
    kmsKey: null,
    tags: {},
    settings: { securityGroups: [], multiAz: false, iamAuthentication: false, deletionProtection: false },
  });
  return { suffix: '.snapshot.json', content: SNAPSHOT_CONTENT, body, outside: id };
}

/** Every third backup is a full one, and so is one whose predecessor is gone. */
function takeRepositoryBackup(
  sim: InventorySimulation,
  { node, slot, fence }: CaptureOrder,
  reading: Reading,
): Content {
  const [prior, data] = [...sim.outside].at(-1) ?? [];
  const chain = prior === undefined || data === undefined ? [] : [...data.needs, prior];
  const needs = chain.length < 3 && chain.every((each) => sim.outside.has(each)) ? chain : [];
  const time = new Date(sim.trueTime).toISOString().slice(0, 19).replaceAll(/[-:]/g, '').replace('T', '-');
  const label = needs.length === 0 ? `${time}F` : `${needs[0]}_${time}I`;
  sim.outside.set(label, { node, slot, fence, needs });
  const reference = {
    stanza: STANZA,
    repo: 1,
    label,
    data: '/data',
    database: 'participant',
    user: 'backup',
    bytes: 1,
  };
  return {
    suffix: '.pgbackrest.json',
    content: PGBACKREST_BACKUP,
    body: toCanonicalBytes({ format: 'ledgerhold/pgbackrest-backup/1', ...reference, reading }),
    notes: { [PGBACKREST_FACT]: JSON.stringify(reference) },
    outside: label,
  };
}

function installRds(sim: InventorySimulation): (() => void)[] {
  if (sim.variant.kind !== 'RDS snapshots') return [];
  const list = async () => {
    if (sim.failingListing === 'outside') throw new SnapshotsUnavailable('RDS denies the listing', 'Allow it.');
    return Array.from(sim.outside, ([id, data]) => ({ kind: 'instance', id, status: 'available', ...data }) as const);
  };
  return [
    replaceFunction(createSnapshotLister, () => () => async () => new Set((await list()).map(({ id }) => id))),
    replaceFunction(openRdsJanitor, () => async () => ({
      list: async (node) => (await list()).filter((each) => each.node === node),
      remove: async ({ id }) => (sim.outside.delete(id) ? 'removed' : 'gone'),
    })),
  ];
}

/** Stands in for the program, so that the real janitor decides what may expire with its dependents. */
function installPgBackRest(sim: InventorySimulation): (() => void)[] {
  const assertListable = () => {
    if (sim.failingListing === 'outside') throw new PgBackRestFailed(STANZA, 'its share does not answer');
  };
  const describeAll = () =>
    Array.from(sim.outside, ([label, { node, slot, fence, needs }]) => ({
      label,
      type: needs.length === 0 ? 'full' : 'incr',
      prior: needs.at(-1),
      reference: needs,
      annotation: { ledgerhold: [NETWORK, node, slot, fence].join('/') },
      info: { size: 1, repository: { delta: 1 } },
      timestamp: { stop: 0 },
    }));
  const expire = (label: string) => {
    for (const [each, { needs }] of sim.outside) if (each === label || needs.includes(label)) sim.outside.delete(each);
  };
  return [
    replaceFunction(runPgBackRest, () => async (_, args) => {
      assertListable();
      if (args.includes('expire')) expire(args[0]?.replace('--set=', '') ?? '');
      const info = { status: { code: 0, message: 'ok' }, db: [{ id: 1, 'system-id': 1 }], backup: describeAll() };
      const names = [...sim.outside.keys(), 'backup.manifest'];
      return JSON.stringify(args.includes('info') ? [info] : Object.fromEntries(names.map((name) => [name, {}])));
    }),
    replaceFunction(verifyRepository, () => async () => {
      assertListable();
      const present = [...sim.outside].filter(([, { needs }]) => needs.every((each) => sim.outside.has(each)));
      const backups = new Map(present.map(([label]) => [label, { state: 'whole' } as const]));
      return { backups, invalidLogFiles: 0, segments: new Map() };
    }),
  ];
}
