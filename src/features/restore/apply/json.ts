import * as z from 'zod';
import { GenesisUse } from '#core/chain/genesis-use.ts';
import { ChainRestorePlan, Conflict, Survivor } from '#core/restore/chain-plan.ts';
import { Command, RestorePlan } from '#core/restore/plan.ts';
import { Statement } from '#core/restore/takeover.ts';
import type { Json } from '../../shared/json.ts';
import type { ApplyResult } from '../contracts/results.ts';
import {
  CopyPreview,
  DatabasePreview,
  ReplacedInstanceClients,
  RestoredCopy,
  RestoredDatabase,
  UndoneDatabase,
  VolumeDatabase,
} from '../shared/outcomes.ts';

const Texts = z.array(z.string());

const DatabaseInPlace = RestoredDatabase.pick({ component: true, database: true, keptAs: true, compared: true });

const Copy = RestoredCopy.omit({ endpoint: true });

const Fence = z.strictObject({ state: z.enum(['fenced', 'unproved', 'active']), seen: Texts, missing: Texts });

const RestoredSet = z.strictObject({ set: z.string(), start: z.array(Command), loses: Texts, after: Texts });

/** One variant for each `kind` of `ApplyResult`, in the same order. */
export const ApplyJson = z.union([
  z.strictObject({ plan: RestorePlan, databases: z.array(DatabasePreview) }),
  RestoredSet.extend({ databases: z.array(RestoredDatabase), undo: z.string(), remove: z.string().optional() }),
  z.strictObject({ set: z.string(), databases: z.array(UndoneDatabase), forks: Texts }),
  z.strictObject({
    plan: RestorePlan,
    copies: z.array(CopyPreview),
    old: z.array(ReplacedInstanceClients),
    databases: z.array(DatabasePreview),
  }),
  RestoredSet.extend({
    copies: z.array(RestoredCopy),
    positionsUnknown: Texts,
    dropped: Texts,
    databases: z.array(RestoredDatabase),
    undo: z.string(),
  }),
  z.strictObject({ set: z.string(), copies: z.array(Copy), databases: z.array(UndoneDatabase) }),
  z.strictObject({
    plan: RestorePlan,
    copies: z.array(Copy),
    databases: z.array(UndoneDatabase.extend({ visitors: Texts })),
  }),
  z.strictObject({ plan: RestorePlan, databases: z.array(z.never()), volumes: z.array(VolumeDatabase) }),
  RestoredSet.extend({ databases: z.array(DatabaseInPlace) }),
  z.strictObject({ plan: RestorePlan, fence: Fence, warnings: Texts }),
  RestoredSet.extend({
    components: z.array(
      z.strictObject({ component: z.string(), at: z.string(), result: z.record(z.string(), z.string()) }),
    ),
    fence: Fence.extend({ statement: Statement.optional() }),
    warnings: Texts,
  }),
  z.strictObject({ plan: ChainRestorePlan, datadir: z.string(), survivors: z.array(Survivor) }),
  z.strictObject({
    set: z.string(),
    datadir: z.string(),
    head: z.strictObject({ number: z.number(), hash: z.string(), stateRoot: z.string(), client: z.string() }),
    privateState: z.enum(['none', 'restored', 'left-out', 'not-checked']),
    /** Present if the client has refused a block: which blocks needed which genesis. */
    genesisUse: z.array(GenesisUse).optional(),
    genesisDoubt: z.string().optional(),
    notInFiles: Texts,
    after: Texts,
    survivors: z.array(Survivor),
    conflicts: z.array(Conflict),
    start: ChainRestorePlan.shape.start.unwrap(),
  }),
]);

export function toApplyJson(result: ApplyResult): Json<typeof ApplyJson> {
  const { set } = result.plan;
  switch (result.kind) {
    case 'databases-previewed':
      return { plan: result.plan, databases: result.databases };
    case 'databases-restored': {
      const { plan, databases, undoCommand: undo, removeCommand: remove } = result;
      return { set, databases, ...toNextSteps(plan), undo, ...(remove !== undefined && { remove }) };
    }
    case 'databases-undone':
      return { set, databases: result.databases, forks: result.forks };
    case 'rds-previewed':
      return { plan: result.plan, copies: result.copies, old: result.old, databases: result.databases };
    case 'rds-restored': {
      const { plan, copies, positionsUnknown, dropped, databases, undoCommand: undo } = result;
      return { set, copies, positionsUnknown, dropped, databases, ...toNextSteps(plan), undo };
    }
    case 'rds-undone':
      return { set, copies: result.copies, databases: result.databases };
    case 'undo-previewed':
      return { plan: result.plan, copies: result.copies, databases: result.databases };
    case 'volumes-previewed':
      return { plan: result.plan, databases: [], volumes: result.volumes };
    case 'volumes-restored':
      return { set, databases: result.databases, ...toNextSteps(result.plan) };
    case 'node-previewed':
      return { plan: result.plan, fence: result.fence, warnings: result.warnings };
    case 'node-restored': {
      const { plan, components, fence, statement, warnings } = result;
      return { set, components, fence: { ...fence, statement }, ...toNextSteps(plan), warnings };
    }
    case 'chain-previewed':
      return { plan: result.plan, datadir: result.datadir, survivors: result.survivors };
    case 'chain-restored': {
      const { plan, datadir, head, privateState, after, survivors, conflicts, start } = result;
      const { genesisUse, genesisDoubt } = result;
      const imported = { head, privateState, genesisUse, genesisDoubt };
      return { set, datadir, ...imported, notInFiles: plan.notInFiles, after, survivors, conflicts, start };
    }
  }
}

const toNextSteps = ({ deployment, loses, after }: RestorePlan) => ({ start: deployment.start, loses, after });
