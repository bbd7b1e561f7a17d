import * as z from 'zod';
import type { Digest } from '../canonical.ts';
import { defineError } from '../errors.ts';
import { getPhysicalBackupId } from '../kinds/kinds.ts';
import {
  ComponentName,
  formatSetId,
  Instant,
  MULTI_AZ_CLUSTER_LENGTH,
  NetworkName,
  NodeName,
  Seq,
  Sha256,
  Slot,
} from '../names.ts';
import { KeyChange } from '../rotation/key-log.ts';
import { describeRestoreLossWithoutIdentities, findIdentitiesAbsence } from '../sets/absent-identities.ts';
import type { Manifest } from '../sets/manifest.ts';
import { OutsideMembers } from '../sets/outside-members.ts';
import type { Invariant } from '../sets/positions.ts';
import { Artifact } from '../sets/receipts.ts';
import { RdsIdentifier, SnapshotReference } from '../snapshots/snapshots.ts';
import { LeftOut } from './left-out.ts';
import { type ComponentNotice, listMessages, PlanNotice, toLosses, toNotices } from './plan-notices.ts';
import { describeSettingsNotRestored } from './rds-settings.ts';
import { MAX_NAME_BYTES, type PlannedRestore, truncateUtf8 } from './state.ts';

/** A command for the operator to run, as one line for a POSIX shell, and its purpose. */
export const Command = z.strictObject({ run: z.string(), why: z.string() });
export type Command = z.infer<typeof Command>;

/** An instance or cluster that gives up its name. It has no `resourceId` if it was deleted. */
const Replaced = z.strictObject({ id: RdsIdentifier, keptAs: RdsIdentifier, resourceId: z.string().optional() });

/** Where a component is restored. Database names are plain, unquoted and at most 63 bytes. */
export const Target = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('database'),
    /** Host and port, or path, for display. Never a user or password. */
    server: z.string(),
    /** The name that the node uses. */
    database: z.string(),
    /** The database is restored and checked under this name first. It has a number if the name is taken. */
    beside: z.string(),
    /** The name to which the old database, if any, is renamed. Gets a numeric suffix if the name is taken. */
    keptAs: z.string(),
  }),
  /** A snapshot becomes a new instance or cluster with the same settings as the one in use. */
  z.strictObject({
    kind: z.literal('rds'),
    snapshot: SnapshotReference,
    /** Identifier of the new instance or cluster, at most 63 characters. */
    beside: z.string(),
    /** The KMS key of the new database, if that is not the backup's. */
    key: z.string().optional(),
    /** The size of the new instance's disk, if the stack's has grown since the backup. */
    gibibytes: z.int().optional(),
    /** The secret whose password the master user gets. */
    secret: z.string().optional(),
    /** The stack's database, whose name `restore run` gives to the new one. */
    replaces: Replaced.extend({
      /** The instances of an Aurora cluster, the writer first. */
      members: z.array(Replaced.extend({ instanceClass: z.string().optional() })),
      /** What the new one needs before the node starts, besides the component's `tasks`. */
      attached: z.array(z.string()),
    }).optional(),
    /** Set for a point-in-time restore from the transaction log. The snapshot then only supplies the settings. */
    log: z
      .strictObject({
        source: RdsIdentifier,
        to: Instant,
        /** The resource id of the source, if it was deleted. */
        deleted: z.string().optional(),
      })
      .optional(),
  }),
  /** The operator creates the server's volume from its snapshot. `apply` then verifies this database's content. */
  z.strictObject({ kind: z.literal('volume'), snapshot: z.string(), server: z.string(), database: z.string() }),
  /** The artifact is restored into the running node at this address. */
  z.strictObject({ kind: z.literal('node'), at: z.string() }),
  /** A file that the restore does not put back. `how` explains its purpose and how to retrieve it. */
  z.strictObject({ kind: z.literal('file'), how: z.string() }),
]);
export type Target = z.infer<typeof Target>;

/** How to stop the node before and start it afterwards. For people and their programs: we run no text from a plan. */
export const DeploymentSteps = z.strictObject({
  kind: z.enum(['compose', 'kubernetes', 'other']),
  /** The commands that stop the node before the restore. They leave only PostgreSQL running. */
  stop: z.array(Command),
  start: z.array(Command),
});
export type DeploymentSteps = z.infer<typeof DeploymentSteps>;

/** What a person must do about something that is tied to a replaced database in RDS. */
const TieTask = z.strictObject({
  /** Before the swap of names, before the node's start, or when the node runs. */
  when: z.enum(['swap', 'start', 'end']),
  text: z.string(),
});
export type TieTask = z.infer<typeof TieTask>;

/** The plan for the restore of one backup. `apply` does exactly this. No code reads its sentences: facts are fields. */
export const RestorePlan = z.strictObject({
  format: z.literal('ledgerhold/restore-plan/1'),
  /** Distinguishes this plan from other plans for the same set. */
  id: z.string().min(1),
  createdAt: Instant,
  /** `file:///…` or `s3://bucket/prefix`. */
  vault: z.string(),
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  /** `<node>/<seq>`. */
  set: z.string(),
  seq: Seq,
  slot: Slot,
  sealedAt: Instant,
  /** SHA-256 of the manifest's bytes. */
  manifest: Sha256,
  /** Problems of the set that a person has accepted. */
  accepted: z.array(z.strictObject({ hazard: z.enum(['unproven', 'old']), why: z.string() })),
  /** The components to restore, in the order in which they are restored. */
  components: z
    .array(
      z.strictObject({
        component: ComponentName,
        role: z.string(),
        artifact: Artifact,
        target: Target,
        /** The messages of `notices`. */
        notes: z.array(z.string()).optional(),
        /** What a person must know before the restore. */
        notices: z.array(PlanNotice).optional(),
        /** Set if it catches up from its peers, so that its members are not restored. */
        peerHelp: z.enum(['seen', 'confirmed']).optional(),
        /** It takes the name of a stack's database, and has another major version of PostgreSQL, or may have. */
        changesVersion: z.literal(true).optional(),
        tasks: z.array(TieTask).optional(),
      }),
    )
    .min(1),
  /** The plan was made for the end of the logs, so a run checks the old databases for later writes. */
  isToLogEnd: z.literal(true).optional(),
  deployment: DeploymentSteps,
  /** What a person must do before or after the restore. */
  foreseen: z.array(LeftOut.extend({ component: ComponentName, when: z.enum(['before', 'after']) })).optional(),
  /** The members of a restored sequencer that are not in the config. */
  outside: z.array(OutsideMembers).optional(),
  /** By component: what it has gained since the backup. `isComplete`: its old database has shown that this is all. */
  changes: z
    .record(
      z.string(),
      z.strictObject({
        keys: z.array(z.string()),
        packages: z.array(z.string()),
        keyChanges: z.int(),
        /** Those changes, oldest first. Absent unless all of them are known. */
        keyLog: z.array(KeyChange).optional(),
        isComplete: z.boolean(),
      }),
    )
    .optional(),
  /** The messages of `losses`. */
  loses: z.array(z.string()),
  losses: z.array(PlanNotice),
  /** What the node recovers automatically afterwards. */
  returns: z.array(z.string()).optional(),
  /** The messages of `advice`. */
  after: z.array(z.string()),
  /** What to do or to know after the restore. */
  advice: z.array(PlanNotice),
  /** File name of the network plan that includes this plan. The node must stay stopped until all of it is applied. */
  partOf: z.string().optional(),
  /** Set by `toCurrentPlan` if the stored plan has its facts only as sentences. */
  isConverted: z.literal(true).optional(),
});
export type RestorePlan = z.infer<typeof RestorePlan>;

export type PlannedComponent = RestorePlan['components'][number];

/**
 * A component's restore target, as input for a plan: the node's database (with its volume snapshot, if any), an RDS
 * snapshot, a running node, or instructions for retrieving a file that is not put back.
 */
export type PlannedTarget =
  | { readonly server: string; readonly database: string; readonly volume?: string | undefined }
  | { readonly snapshot: SnapshotReference }
  | { readonly node: string }
  | { readonly how: string };

export const getDatabaseNamesByComponent = ({ components }: RestorePlan): ReadonlyMap<string, string> =>
  new Map(
    components.flatMap(({ component, target }) =>
      target.kind === 'database' || target.kind === 'volume' ? [[component, target.database] as const] : [],
    ),
  );

/** Returns the target time of a component's point-in-time restore, or undefined if it is restored from a set. */
export function findComponentRestorePoint(
  { components }: Pick<RestorePlan, 'components'>,
  component: string,
): Instant | undefined {
  const target = components.find((each) => each.component === component)?.target;
  return target?.kind === 'rds' ? target.log?.to : undefined;
}

/** Returns the fields that identify this plan and artifact in the `RestoreMark` of a restored database. */
export function getRestoreMarkIdentity(
  plan: RestorePlan,
  { artifact }: RestorePlan['components'][number],
): PlannedRestore {
  return { manifest: plan.manifest, artifact: artifact.sha256, plan: plan.id };
}

/** Input for a plan. Targets, artifacts and notices are by component. */
export interface PlanInput {
  /** Unique for each plan. */
  readonly id: string;
  readonly createdAt: Instant;
  readonly vault: string;
  readonly manifest: { readonly value: Manifest; readonly sha256: Sha256 };
  readonly artifacts: Readonly<Record<string, Artifact>>;
  readonly targets: Readonly<Record<string, PlannedTarget>>;
  readonly notices?: Readonly<Record<string, readonly ComponentNotice[]>>;
  readonly accepted: RestorePlan['accepted'];
  readonly protocol: {
    readonly laws: readonly Invariant[];
    readonly restore: {
      readonly loses: readonly string[];
      readonly returns?: readonly string[];
      readonly after: Readonly<Record<string, string>>;
    };
  };
  /** Restore only this component. */
  readonly only?: string;
  /** Restore only these components, which are known to be consistent with all that are not restored. */
  readonly fitting?: readonly string[];
  /** These components stay as they are, although their source goes back. */
  readonly kept?: readonly string[];
  readonly digest: Digest;
}

/**
 * Throws `NotInSet` if the set does not have `only`, `NoTarget` if a component has no target, and `PartialRestore` if
 * restoring `only` would fork the node.
 */
export function buildRestorePlan(input: PlanInput): RestorePlan {
  const { value: manifest, sha256 } = input.manifest;
  const { network, node, protocol, seq, slot, sealedAt } = manifest;
  const { returns, after } = input.protocol.restore;
  const absence = findIdentitiesAbsence(manifest);
  const restorable = manifest.components.filter(({ component }) => input.kept?.includes(component) !== true);
  const wanted = restorable.filter(({ component, role }) => {
    if (role === 'identities' && absence !== undefined) return false;
    return input.fitting?.includes(component) ?? component === (input.only ?? component);
  });
  if (wanted.length === 0) throw new NotInSet(input.only ?? '', formatSetId(node, seq));
  if (input.fitting === undefined) assertNoSourceRestoredWithoutReader(restorable, wanted, input.protocol.laws);
  assertNoPartialVolume(manifest, wanted, input.targets);

  const losses = toLosses('SINCE_BACKUP', input.protocol.restore.loses);
  if (absence !== undefined)
    losses.unshift({ code: 'IDENTITIES', message: describeRestoreLossWithoutIdentities(absence) });
  return {
    format: 'ledgerhold/restore-plan/1',
    id: input.id,
    createdAt: input.createdAt,
    vault: input.vault,
    network,
    node,
    protocol,
    set: formatSetId(node, seq),
    seq,
    slot,
    sealedAt,
    manifest: sha256,
    accepted: input.accepted,
    components: wanted.map(({ component, role }) => {
      const artifact = input.artifacts[component];
      const target = input.targets[component];
      if (artifact === undefined || target === undefined) throw new NoTarget(component);
      const planned = { component, role, artifact, target: buildTarget(target, manifest, input) };
      const dropped = planned.target.kind === 'rds' ? describeSettingsNotRestored(planned.target.snapshot) : [];
      return addNotices(planned, [
        ...(input.notices?.[component] ?? []),
        ...toNotices('SETTINGS_NOT_RESTORED', dropped),
      ]);
    }),
    // The steps follow from the finished plan.
    deployment: { kind: 'other', stop: [], start: [] },
    loses: listMessages(losses),
    losses,
    ...(returns && { returns: [...returns] }),
    after: Object.values(after),
    advice: Object.entries(after).map(([code, message]) => ({ code, message })),
  };
}

export function addNotices(part: PlannedComponent, added: readonly ComponentNotice[]): PlannedComponent {
  return added.length === 0 ? part : replaceNotices(part, [...(part.notices ?? []), ...added]);
}

export const replaceNotices = (part: PlannedComponent, notices: PlanNotice[]): PlannedComponent => ({
  ...part,
  notes: listMessages(notices),
  notices,
});

export const replaceLosses = (plan: RestorePlan, losses: PlanNotice[]): RestorePlan => ({
  ...plan,
  loses: listMessages(losses),
  losses,
});

export const replaceAdvice = (plan: RestorePlan, advice: PlanNotice[]): RestorePlan => ({
  ...plan,
  after: listMessages(advice),
  advice,
});

function buildTarget(plannedTarget: PlannedTarget, set: Manifest, { targets, digest }: PlanInput): Target {
  if ('how' in plannedTarget) return { kind: 'file', how: plannedTarget.how };
  if ('node' in plannedTarget) return { kind: 'node', at: plannedTarget.node };
  if ('snapshot' in plannedTarget) {
    const { snapshot } = plannedTarget;
    // Each snapshot becomes an instance, and a set may have several of one source.
    const isOneOfSeveral = Object.values(targets).some(
      (other) => 'snapshot' in other && other.snapshot.source === snapshot.source && other.snapshot.id !== snapshot.id,
    );
    const suffix = isOneOfSeveral ? `-${digest(new TextEncoder().encode(snapshot.component)).slice(0, 4)}` : '';
    return {
      kind: 'rds',
      snapshot,
      beside: buildRestoredInstanceName(snapshot, `${set.node}-${set.seq}${suffix}`, digest),
    };
  }
  const { server, database, volume } = plannedTarget;
  if (volume !== undefined) return { kind: 'volume', snapshot: volume, server, database };
  return { kind: 'database', server, database, ...buildSwapNames(database, set, digest) };
}

type Part = Manifest['components'][number];

/** Throws `PartialRestore` if a source would be rolled back without a component that reads it: that would fork. */
function assertNoSourceRestoredWithoutReader(
  components: readonly Part[],
  componentsToRestore: readonly Part[],
  invariants: readonly Invariant[],
): void {
  for (const { upper, lower } of invariants) {
    const staying = components.find((part) => part.role === lower.role && !componentsToRestore.includes(part));
    const restored = componentsToRestore.find(({ role }) => role === upper.role);
    if (staying !== undefined && restored !== undefined)
      throw new PartialRestore(restored.component, staying.component);
  }
}

/** Throws `VolumeShared` unless all components on a volume or server are restored: it can only be restored entirely. */
function assertNoPartialVolume(
  manifest: Manifest,
  componentsToRestore: readonly Part[],
  targets: PlanInput['targets'],
): void {
  const getServer = (component: string) => {
    const target = targets[component];
    return target !== undefined && 'server' in target ? target.server : undefined;
  };
  for (const { component } of componentsToRestore) {
    const server = getServer(component);
    const volume = getPhysicalBackupId(manifest, component);
    const goesBackToo = (name: string) =>
      getPhysicalBackupId(manifest, name) === volume || (server !== undefined && getServer(name) === server);
    const other = manifest.components.find(
      (part) => goesBackToo(part.component) && !componentsToRestore.includes(part),
    );
    if (volume !== undefined && other !== undefined) throw new VolumeShared(component, other.component);
  }
}

export const VolumeShared = defineError('VolumeShared', 'refused', (restored: string, staying: string) => [
  `${restored} and ${staying} are on the same volume or server, which can only be restored as a whole`,
  'Restore all its components together.',
]);

const NotInSet = defineError('NotInSet', 'usage', (component: string, set: string) => [
  `the backup has no ${component}`,
  `Run \`ledgerhold show ${set}\` to see what it has.`,
]);

export const NoTarget = defineError('NoTarget', 'usage', (component: string) => [
  `the config does not say where to restore ${component}`,
  'Name its database in the config.',
]);

export const PartialRestore = defineError('PartialRestore', 'refused', (restored: string, staying: string) => [
  `${restored} alone would be older than ${staying}, which stays as it is: the node would fork`,
  `Restore the whole backup, or ${staying} alone.`,
]);

/**
 * Names for a restored and an old database: `<db>_<node>-<seq>` and `<db>_before_<node>-<seq>`. If one would be too
 * long, the database's part is cut and followed by `~` and 8 digits of its SHA-256.
 */
export function buildSwapNames(
  database: string,
  set: { readonly node: string; readonly seq: number },
  digest: Digest,
): { readonly beside: string; readonly keptAs: string } {
  const suffix = `${set.node}-${set.seq}`;
  const room = MAX_NAME_BYTES - `_before_${suffix}`.length;
  const bytes = new TextEncoder().encode(database);
  const stem = bytes.length <= room ? database : `${truncateUtf8(bytes, room - 9)}~${digest(bytes).slice(0, 8)}`;
  return { beside: `${stem}_${suffix}`, keptAs: `${stem}_before_${suffix}` };
}

/** RDS allows at most 63 letters, digits and single hyphens, without a hyphen at the end. */
const IDENTIFIER_LENGTH = 63;

type RdsSource = Pick<Extract<Target, { kind: 'rds' }>['snapshot'], 'source' | 'kind' | 'engine'>;

/**
 * Name for a restored instance or cluster: `<source>-<label>`, such as `db-bank-12`. If it would be too long, the
 * source's part is cut and followed by 8 digits of its SHA-256. Leaves room for the `-1` of a cluster's first instance.
 */
export function buildRestoredInstanceName(
  { source, kind, engine }: RdsSource,
  restoreLabel: string,
  digest: Digest,
): string {
  const isMultiAz = kind === 'cluster' && !engine.startsWith('aurora');
  const suffix = `-${restoreLabel}`;
  const room = (isMultiAz ? MULTI_AZ_CLUSTER_LENGTH : IDENTIFIER_LENGTH - '-1'.length) - suffix.length;
  const cut = `${source.slice(0, room - 9)}-${digest(new TextEncoder().encode(source)).slice(0, 8)}`;
  return `${source.length <= room ? source : cut}${suffix}`.replaceAll(/-{2,}/g, '-');
}
