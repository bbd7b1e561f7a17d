import * as z from 'zod';
import { ComponentName, Instant, NetworkName, NodeName } from '../names.ts';
import { OutsideMembers } from '../sets/outside-members.ts';
import type { Invariant } from '../sets/positions.ts';
import { type Choice, isPairCoveredByInvariant, type Part } from './fit.ts';
import { LeftOut } from './left-out.ts';
import { Command, findComponentRestorePoint, type RestorePlan } from './plan.ts';
import { PlanNotice } from './plan-notices.ts';
import { ServerRecovery } from './server-steps.ts';

const StoredChoice = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('stay') }),
  z.strictObject({ kind: z.literal('set'), set: z.string() }),
  /** `set` supplies the settings of a new RDS instance. It is absent for a self-hosted server. */
  z.strictObject({ kind: z.literal('time'), at: Instant, set: z.string().optional() }),
]);

/** The state of every component of a network after recovery. Each restored node also has its own restore plan. */
export const NetworkPlan = z.strictObject({
  format: z.literal('ledgerhold/network-restore-plan/1'),
  createdAt: Instant,
  vault: z.string(),
  network: NetworkName,
  parts: z
    .array(
      z.strictObject({
        node: NodeName,
        component: ComponentName,
        role: z.string(),
        lost: z.boolean(),
        /** `repair`: the component must be recovered in another way. */
        choice: z.discriminatedUnion('kind', [
          ...StoredChoice.options,
          z.strictObject({ kind: z.literal('repair'), how: z.string() }),
        ]),
        /** The states that would have been preferred, and why each was rejected. */
        rejected: z.array(z.strictObject({ choice: StoredChoice, why: z.string() })),
      }),
    )
    .min(1),
  /** The restore plans, stored next to this file, in the order to apply them. */
  restores: z.array(
    z.strictObject({
      file: z.string(),
      node: NodeName,
      set: z.string(),
      sealedAt: Instant,
      /** The earliest target time, for a point-in-time restore from transaction logs. */
      to: Instant.optional(),
      components: z.array(ComponentName),
      /** When the restored state becomes too old. */
      usableUntil: Instant,
      /** The command that a second person must run first. Absent if the config requires no approval. */
      approve: z.string().optional(),
      apply: z.string(),
    }),
  ),
  stop: z.array(Command),
  /** What a superuser must do before or after the restores; `component` is `<node>/<component>`. */
  foreseen: z.array(LeftOut.extend({ component: z.string(), when: z.enum(['before', 'after']) })).optional(),
  /** For each source that is rolled back: its members outside the config, whose positions cannot be checked. */
  outside: z.array(OutsideMembers).optional(),
  /** Steps for PostgreSQL servers that are restored from archived WAL: see `ServerSteps`. */
  servers: z
    .strictObject({ restore: z.array(Command), archive: z.array(Command), backup: z.array(Command) })
    .optional(),
  /** The same servers as data, for `restore run`. */
  recoveries: z
    .array(
      z.strictObject({
        parts: z.array(z.string()).min(1),
        at: z.int(),
        recovery: ServerRecovery,
        logEnd: z.number().optional(),
        plannedAt: Instant.optional(),
      }),
    )
    .optional(),
  start: z.array(Command),
  /** The command that compares all positions and shows the progress of the `waits`. */
  check: z.string(),
  /** Actions that are allowed only after the restored component has caught up to a certain time. */
  waits: z.array(z.strictObject({ id: z.string(), node: NodeName, component: ComponentName, text: z.string() })),
  /** The messages of `losses`. */
  loses: z.array(z.string()),
  /** What the restores lose. Absent in a plan of 0.12.0. */
  losses: z.array(PlanNotice).optional(),
  /** What a person must do afterwards. */
  after: z.array(z.string()),
  /** Things that the operator must check manually, each with the value to compare. */
  cautions: z.array(
    z.strictObject({ kind: z.enum(['reader', 'upgrade', 'set', 'node']), about: z.string(), text: z.string() }),
  ),
});
export type NetworkPlan = z.infer<typeof NetworkPlan>;

export type PlanPart = NetworkPlan['parts'][number];

/** A component, and what a plan does with it. */
export interface ChosenPart extends Pick<PlanPart, 'node' | 'component' | 'role'> {
  readonly choice: Choice | { readonly kind: 'repair' };
}

export const goesBack = ({ choice }: ChosenPart): boolean => choice.kind === 'set' || choice.kind === 'time';

/** The components that a plan restores. A node's plan is read as that of a network. */
export function listRestoredParts(plan: RestorePlan | { readonly parts: readonly ChosenPart[] }): ChosenPart[] {
  if ('parts' in plan) return plan.parts.filter(goesBack);
  const { node, set } = plan;
  return plan.components.map(({ component, role }) => {
    const at = findComponentRestorePoint(plan, component);
    return { node, component, role, choice: at === undefined ? { kind: 'set', set } : { kind: 'time', at, set } };
  });
}

/** Leaves out a node's identities, which are a file, and which no recovery replaces. */
export const listRestoredDatabases = (plan: Parameters<typeof listRestoredParts>[0]): ChosenPart[] =>
  listRestoredParts(plan).filter(({ role }) => role !== 'identities');

export type PartRef = Pick<Part, 'id' | 'node' | 'role' | 'reads' | 'hasOwnRecords'>;

/** Lists every pair of a reader and its source that an invariant compares. */
export const listReaderSourcePairs = (
  parts: readonly PartRef[],
  invariants: readonly Invariant[],
): readonly (readonly [string, string])[] =>
  invariants.flatMap((invariant) =>
    parts
      .filter(({ role }) => role === invariant.lower.role)
      .flatMap((reader) =>
        parts
          .filter(
            (source) => source.role === invariant.upper.role && isPairCoveredByInvariant(invariant, reader, source),
          )
          .map((source) => [reader.id, source.id] as const),
      ),
  );

/** Returns the lost components together with all their direct and indirect readers. */
export function addTransitiveReaders(
  parts: readonly PartRef[],
  invariants: readonly Invariant[],
  lost: ReadonlySet<string>,
): ReadonlySet<string> {
  const pairs = listReaderSourcePairs(parts, invariants);
  const rolledBack = new Set(lost);
  for (const each of rolledBack) for (const [reader, source] of pairs) if (source === each) rolledBack.add(reader);
  return rolledBack;
}

/**
 * Lists the components whose positions matter after a loss: the lost ones, their readers, and the sources of both.
 * Readers come first, which is the safe order for reading positions from a running network.
 */
export function listAffectedPartsReadersFirst(
  parts: readonly PartRef[],
  invariants: readonly Invariant[],
  lost: ReadonlySet<string>,
): string[] {
  const pairs = listReaderSourcePairs(parts, invariants);
  const rolledBack = addTransitiveReaders(parts, invariants, lost);
  const affected = new Set(rolledBack);
  for (const [reader, source] of pairs) if (rolledBack.has(reader)) affected.add(source);
  const getDownstreamReaderChainLength = (componentId: string): number =>
    Math.max(
      0,
      ...pairs
        .filter(([, source]) => source === componentId)
        .map(([reader]) => getDownstreamReaderChainLength(reader) + 1),
    );
  return [...affected].toSorted((a, b) => getDownstreamReaderChainLength(a) - getDownstreamReaderChainLength(b));
}

/** Lists the ids of all parts, sources before their readers. */
export const listIdsSourcesFirst = (parts: readonly PartRef[], invariants: readonly Invariant[]): string[] =>
  listAffectedPartsReadersFirst(parts, invariants, new Set(parts.map(({ id }) => id))).toReversed();
