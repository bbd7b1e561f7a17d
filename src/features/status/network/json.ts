import * as z from 'zod';
import { ChainManifest } from '#core/chain/chain.ts';
import { Backlog, Replaced } from '#core/chain/observations.ts';
import { RecoveryTime } from '#core/chain/recovery-time.ts';
import { Assessment, State } from '#core/checks/findings.ts';
import { LeftoverDatabaseJson } from '#core/restore/leftover-databases.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { Takeover } from '#core/restore/takeover.ts';
import { DrillRecord, listUnopenedComponents } from '#core/sets/drill.ts';
import { Lease } from '#core/sets/manifest.ts';
import type { Finding } from '#core/verify/proof.ts';
import {
  MemberStatusJson,
  toMemberStatusJson,
  toUnreadableMemberJson,
  UnreadableMemberJson,
} from '../../members/json.ts';
import type { Json } from '../../shared/json.ts';
import { IdentitiesJson, toIdentitiesField, VerdictStatus } from '../sets/json.ts';
import type { ChainStatus } from './chain-status.ts';
import { type OpenCopies, OpenCopyJson } from './copies.ts';
import type { NodeStatus } from './node-status.ts';
import { OtherNodeJson, type OtherNodes } from './other-nodes.ts';
import type { NetworkStatus } from './status.ts';

const commonFields = {
  node: z.string(),
  /** `assessment.nodes` has the reasons. */
  state: State,
  enabled: z.boolean(),
  everySeconds: z.number(),
  overdue: z.boolean(),
  /** The newest attempt, if it failed after the newest backup. */
  failed: Lease.pick({ slot: true, fence: true, at: true, error: true }).nullable(),
  /** A drill after `drill` whose outcome is unknown. */
  laterDrill: DrillRecord.optional(),
  damaged: z.array(z.object({ key: z.string(), code: z.string(), text: z.string() })),
};

const RemovableDatabaseJson = z.object({
  ...LeftoverDatabaseJson.shape,
  /** The command that removes the database. */
  remove: z.string(),
});

const LastSetJson = z.object({
  set: z.string(),
  slot: z.string(),
  sealedAt: z.string(),
  /** The moment that it holds. A restore from it may lack any later change. */
  recoveryPoint: z.string().optional(),
  verdict: VerdictStatus,
  identities: IdentitiesJson.optional(),
  age: z.object({ state: z.enum(['young', 'aging', 'old']), days: z.number(), limitDays: z.number() }).optional(),
  /** Canton and Splice: until when a node that is restored from it can catch up with its synchronizer. */
  catchUpUntil: z.string().optional(),
  upgraded: z.string().optional(),
});

const NodeStatusJson = z.object({
  ...commonFields,
  kept: z.int(),
  last: LastSetJson.nullable(),
  rpoSeconds: z.record(z.string(), z.number()),
  /** By component: the seconds that its archived transaction log is behind. Null if the logs could not be queried. */
  rpoByLogSeconds: z.record(z.string(), z.number()).nullable().optional(),
  inProgress: z.object({ run: z.string(), since: z.string(), step: z.string() }).nullable(),
  /** Why Step Functions could not be queried. */
  unasked: z.string().optional(),
  /** Null if the database servers could not be queried. */
  leftDatabases: z.array(RemovableDatabaseJson).nullable(),
  /** On AWS: what `restore copy` has created. Null if the records could not be read. */
  copies: z.array(OpenCopyJson).nullable().optional(),
  running: z.array(Lease.pick({ slot: true, fence: true, holder: true, at: true })),
  drill: DrillRecord.extend({ notOpened: z.array(z.string()) }).nullable(),
  takeover: Takeover.optional(),
  holders: z.array(z.object({ at: z.string(), state: z.enum(['active', 'paused', 'unknown']) })).optional(),
  restored: RestoreEntry.optional(),
});

const ChainStatusJson = z.object({
  ...commonFields,
  files: z.int(),
  bytes: z.number(),
  orphaned: z.int(),
  last: ChainManifest.pick({ seq: true, slot: true, sealedAt: true, head: true }).nullable(),
  unfinished: z.boolean(),
  rpoSeconds: z.number().nullable(),
  recoveryTime: RecoveryTime.nullable(),
  backlog: Backlog.nullable(),
  replaced: z.array(Replaced.extend({ at: z.string(), set: z.string() })),
  drill: DrillRecord.nullable(),
  inProgress: z.object({ run: z.string(), since: z.string() }).nullable(),
});

export const StatusJson = z.object({
  network: z.string(),
  vault: z.string(),
  /** No copy of some node's backups would survive the loss of this machine. */
  onOneMachine: z.boolean().optional(),
  nodes: z.array(NodeStatusJson),
  chains: z.array(ChainStatusJson),
  /** On AWS: the copies of nodes that the config lacks. Null if the records could not be read. */
  otherCopies: z.array(OpenCopyJson).nullable().optional(),
  /** The nodes that this config neither schedules nor has retired, and so does not prune. Null if they could not be read. */
  otherNodes: z.array(OtherNodeJson).nullable().optional(),
  members: z.array(z.union([MemberStatusJson, UnreadableMemberJson])),
  /** The findings that the other fields do not show, each with its remedy. */
  warnings: z.array(z.string()),
  assessment: Assessment,
});

export const VaultStatusJson = StatusJson.pick({ assessment: true });

const CHECKS_WITH_FIELDS = [
  'restorable',
  'newest-backup',
  'documents',
  'last-run',
  'schedule',
  'backup-identities',
  'restore-test',
  'members',
];

/** Advice, such as to keep the genesis file, is left out: monitors take any warning for an event. */
const isStatusWarning = ({ id, code, alarm }: Assessment['findings'][number]): boolean =>
  code === 'OTHER_SOURCE' ||
  ['halted', 'old-nodes', 'signing'].includes(id) ||
  (alarm !== undefined && !CHECKS_WITH_FIELDS.includes(id));

const toCopiesJson = (copies: OpenCopies | undefined): OpenCopies['answer'] | null | undefined =>
  copies?.unasked === undefined ? copies?.answer : null;

function toOtherNodesJson(others: OtherNodes | undefined): OtherNodes['answer'] | null | undefined {
  if (others?.unasked !== undefined) return null;
  return others?.answer.length === 0 ? undefined : others?.answer;
}

export const toStatusJson = (result: NetworkStatus): Json<typeof StatusJson> => ({
  network: result.network,
  vault: result.vault,
  onOneMachine: result.isOnOneMachine,
  nodes: result.nodes.map(toNodeStatusJson),
  chains: result.chains.map(toChainStatusJson),
  otherCopies: toCopiesJson(result.otherCopies),
  otherNodes: toOtherNodesJson(result.otherNodes),
  members: [...result.members.map(toMemberStatusJson), ...result.unreadableMembers.map(toUnreadableMemberJson)],
  warnings: result.assessment.findings
    .filter(isStatusWarning)
    .map(({ message, remedy }) => (remedy === undefined ? message : `${message}. ${remedy}`)),
  assessment: result.assessment,
});

export function toNodeStatusJson(node: NodeStatus): Json<typeof NodeStatusJson> {
  const { drill, logLag, leftDatabases, copies, executionsError } = node;
  return {
    node: node.node,
    state: node.state,
    enabled: node.enabled,
    everySeconds: node.everySeconds,
    kept: node.kept,
    overdue: node.overdue,
    last: toLastSetJson(node),
    rpoSeconds: node.rpoSeconds,
    ...(logLag && { rpoByLogSeconds: logLag.unasked === undefined ? logLag.answer : null }),
    inProgress: node.inProgress ?? null,
    ...(executionsError !== undefined && { unasked: executionsError }),
    leftDatabases: leftDatabases.unasked === undefined ? leftDatabases.answer : null,
    copies: toCopiesJson(copies),
    running: node.running.map(({ slot, fence, holder, at }) => ({ slot, fence, holder, at })),
    failed: toFailedRunJson(node.failed),
    drill: drill === undefined ? null : { ...drill, notOpened: listUnopenedComponents(drill) },
    ...(node.laterDrill && { laterDrill: node.laterDrill }),
    ...(node.takeover && { takeover: node.takeover }),
    ...(node.holders && { holders: node.holders }),
    ...(node.restored && { restored: node.restored }),
    damaged: node.damaged.map(toDamageJson),
  };
}

function toLastSetJson({
  last,
  recoveryPoint,
  age,
  catchUpUntil,
  upgraded,
}: NodeStatus): Json<typeof LastSetJson> | null {
  if (last === undefined) return null;
  const { node, seq, slot, sealedAt, verdict } = last.value;
  return {
    set: `${node}/${seq}`,
    slot,
    sealedAt,
    recoveryPoint,
    verdict: verdict.status,
    ...toIdentitiesField(last.value),
    ...(age && { age }),
    ...(catchUpUntil !== undefined && { catchUpUntil }),
    ...(upgraded !== undefined && { upgraded }),
  };
}

function toChainStatusJson(chain: ChainStatus): Json<typeof ChainStatusJson> {
  const { node, enabled, everySeconds, files, bytes, orphaned, overdue } = chain;
  const last = chain.last?.value;
  const [lease] = chain.running;
  return {
    node,
    state: chain.state,
    enabled,
    everySeconds,
    files,
    bytes,
    orphaned,
    overdue,
    last: last === undefined ? null : { seq: last.seq, slot: last.slot, sealedAt: last.sealedAt, head: last.head },
    unfinished: chain.unfinished,
    rpoSeconds: chain.rpoSeconds ?? null,
    recoveryTime: chain.recoveryTime ?? null,
    backlog: chain.backlog ?? null,
    replaced: chain.replaced,
    drill: chain.drill ?? null,
    ...(chain.laterDrill && { laterDrill: chain.laterDrill }),
    inProgress: lease === undefined ? null : { run: lease.slot, since: lease.at },
    failed: toFailedRunJson(chain.failed),
    damaged: chain.damaged.map(toDamageJson),
  };
}

const toFailedRunJson = (lease: Lease | undefined) =>
  lease === undefined ? null : { slot: lease.slot, fence: lease.fence, at: lease.at, error: lease.error };

const toDamageJson = ({ about, code, text }: Finding) => ({ key: about, code, text });
