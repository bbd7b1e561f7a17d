import * as z from 'zod';
import { FileCompression } from '#core/chain/chain.ts';
import { VaultRole } from '#core/evidence/record.ts';
import { RDS_LOG_LAG_SECONDS } from '#core/restore/points.ts';
import { SnapshotKind } from '#core/snapshots/snapshots.ts';
import type { Json } from '../../shared/json.ts';
import { CostJson, toCostJson } from '../cost/json.ts';
import type { NodeBackupPlan } from './node-plan.ts';
import type { BackupPlan, ChainBackupPlan } from './plan.ts';

const commonFields = { node: z.string(), protocol: z.string(), everySeconds: z.number(), rpoSeconds: z.number() };

const NodePlanJson = z.object({
  ...commonFields,
  rpoByLogSeconds: z.number().optional(),
  waves: z.array(z.array(z.string())),
  /** Pairs of components: the first is captured before the second. */
  order: z.array(z.tuple([z.string(), z.string()])),
  reasons: z.record(z.string(), z.string()),
  calls: z.record(z.string(), z.string()),
  retention: z.array(
    z.object({
      set: z.string(),
      keep: z.boolean(),
      reasons: z.array(z.string()),
      snapshots: z.array(z.string()).optional(),
    }),
  ),
  warnings: z.array(z.string()),
});

const ChainPlanJson = z.object({
  ...commonFields,
  client: z.string(),
  next: z.int(),
  /** How many validators' keys the vault has. */
  storedKeys: z.int(),
  validators: z.array(z.string()),
  agreement: z.union([z.literal('all'), z.int()]),
  confirmations: z.int(),
  blocksPerFile: z.int(),
  compression: FileCompression,
});

const SnapshotBudgetJson = z.object({
  kind: SnapshotKind,
  /** The most snapshots that exist at one time. Null if retention sets no limit. */
  most: z.number().nullable(),
  limit: z.number(),
  failsOnDay: z.number().optional(),
  /** The quota to ask AWS for. Absent if `most` stays below the alarm of `limit`. */
  request: z.object({ quota: z.number(), command: z.string() }).optional(),
  warning: z.string().optional(),
  remedy: z.string().optional(),
});

export const BackupPlanJson = z.object({
  network: z.string(),
  vault: z.string(),
  encrypted: z.string(),
  nodes: z.array(NodePlanJson),
  chains: z.array(ChainPlanJson),
  snapshots: z.array(SnapshotBudgetJson),
  /** The copies of snapshots in the second vault's account. */
  snapshotCopies: z.array(SnapshotBudgetJson.omit({ warning: true, remedy: true, request: true })),
  /** What will go wrong on AWS. With the severity `fail`, `plan` exits with 2. */
  problems: z.array(
    z.object({
      id: z.string(),
      subject: z.string(),
      severity: z.enum(['warn', 'fail']),
      /** `cdk` and `doctor` refuse the config, except during a recovery. */
      isRefused: z.boolean().optional(),
      message: z.string(),
      remedy: z.string(),
    }),
  ),
  cost: CostJson.nullable(),
  /** What the read-back pays for files in storage classes that charge for reads, in US dollars a month. */
  retrievalFees: z.array(
    z.object({
      node: z.string(),
      vault: VaultRole,
      classes: z.array(z.string()),
      bytes: z.number(),
      everyDays: z.number(),
      dollars: z.number(),
      savedDollars: z.number(),
    }),
  ),
});

export const toBackupPlanJson = (plan: BackupPlan): Json<typeof BackupPlanJson> => ({
  network: plan.network,
  vault: plan.vault,
  encrypted: plan.encrypted,
  nodes: plan.nodes.map(toNodePlanJson),
  chains: plan.chains.map(toChainPlanJson),
  snapshots: plan.snapshotBudgets.map(({ overrun, ...budget }) => ({
    ...budget,
    ...(overrun && { warning: overrun.text, remedy: overrun.remedy }),
  })),
  snapshotCopies: plan.copyBudgets,
  problems: plan.problems,
  cost: plan.cost === undefined ? null : toCostJson(plan.cost),
  retrievalFees: plan.retrievalFees,
});

function toNodePlanJson(nodePlan: NodeBackupPlan): Json<typeof NodePlanJson> {
  const { prepared, everySeconds, calls, logs, retention = [], warnings } = nodePlan;
  const { node, plan } = prepared;
  return {
    node: node.name,
    protocol: node.protocol,
    everySeconds,
    rpoSeconds: everySeconds,
    ...(logs.rds.length > 0 && { rpoByLogSeconds: RDS_LOG_LAG_SECONDS }),
    waves: plan.waves,
    order: plan.order,
    reasons: plan.reasons,
    calls: Object.fromEntries(calls),
    retention: retention.map(({ snapshots, ...decision }) => ({
      ...decision,
      ...(snapshots.length > 0 && { snapshots }),
    })),
    warnings,
  };
}

const toChainPlanJson = ({ node, everySeconds, next, storedKeys }: ChainBackupPlan): Json<typeof ChainPlanJson> => ({
  node: node.name,
  protocol: node.protocol,
  client: node.client,
  everySeconds,
  rpoSeconds: everySeconds,
  next,
  storedKeys,
  validators: node.validators.map(({ name }) => name),
  agreement: node.agreement,
  confirmations: node.confirmations,
  blocksPerFile: node.blocksPerFile,
  compression: node.compression,
});
