import * as z from 'zod';
import { ComponentName, Instant, NetworkName, NodeName } from '../names.ts';
import { OutsideMembers } from '../sets/outside-members.ts';
import type { Law } from '../sets/positions.ts';
import { areCompared, type Part } from './fit.ts';
import { LeftOut } from './left-out.ts';
import { Command } from './plan.ts';

const Choice = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('stay') }),
  z.strictObject({ kind: z.literal('set'), set: z.string() }),
  /** `set`: gives the settings of a new instance in RDS. Absent on a server of one's own. */
  z.strictObject({ kind: z.literal('time'), at: Instant, set: z.string().optional() }),
]);

/** What every component of a network will be after a disaster. Each node that comes back has a restore plan of its own. */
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
        /** `repair`: it must come back in another way. */
        choice: z.discriminatedUnion('kind', [
          ...Choice.options,
          z.strictObject({ kind: z.literal('repair'), how: z.string() }),
        ]),
        /** What would have been preferred, and why not. */
        rejected: z.array(z.strictObject({ choice: Choice, why: z.string() })),
      }),
    )
    .min(1),
  /** The restore plans, beside this file, in the order to apply them. */
  restores: z.array(
    z.strictObject({
      file: z.string(),
      node: NodeName,
      set: z.string(),
      sealedAt: Instant,
      /** The earliest point in time, if it restores by transaction logs. */
      to: Instant.optional(),
      components: z.array(ComponentName),
      /** When the restored state becomes too old. */
      usableUntil: Instant,
      /** Another person runs this first. Absent if the config wants nobody else. */
      approve: z.string().optional(),
      apply: z.string(),
    }),
  ),
  stop: z.array(Command),
  /** What a superuser must do before or after the restores; `component` is `<node>/<component>`. */
  foreseen: z.array(LeftOut.extend({ component: z.string(), when: z.enum(['before', 'after']) })).optional(),
  /** Members that are not compared, for each source that goes back. */
  outside: z.array(OutsideMembers).optional(),
  /** For PostgreSQL servers that come back by their archived logs: before and after the comparison, and at the end. */
  servers: z
    .strictObject({ restore: z.array(Command), archive: z.array(Command), backup: z.array(Command) })
    .optional(),
  start: z.array(Command),
  /** Compares all positions, and shows how far the waits are. */
  check: z.string(),
  /** What may be done only after the restored component has got to a certain time. */
  waits: z.array(z.strictObject({ id: z.string(), node: NodeName, component: ComponentName, text: z.string() })),
  /** What the restores lose, and what a person must do afterwards. */
  loses: z.array(z.string()),
  after: z.array(z.string()),
  /** What a person must look at, with the value to compare. */
  cautions: z.array(
    z.strictObject({ kind: z.enum(['reader', 'upgrade', 'set', 'node']), about: z.string(), text: z.string() }),
  ),
});
export type NetworkPlan = z.infer<typeof NetworkPlan>;

export type Placed = Pick<Part, 'id' | 'node' | 'role' | 'reads'>;

/** Every pair of a reader and its source that a law compares. */
export const readersOf = (parts: readonly Placed[], laws: readonly Law[]): readonly (readonly [string, string])[] =>
  laws.flatMap((law) =>
    parts
      .filter(({ role }) => role === law.lower.role)
      .flatMap((reader) =>
        parts
          .filter((source) => source.role === law.upper.role && areCompared(law, reader, source))
          .map((source) => [reader.id, source.id] as const),
      ),
  );

/** What is lost, and all that reads from it. */
export function withReaders(
  parts: readonly Placed[],
  laws: readonly Law[],
  lost: ReadonlySet<string>,
): ReadonlySet<string> {
  const pairs = readersOf(parts, laws);
  const moving = new Set(lost);
  for (const each of moving) for (const [reader, source] of pairs) if (source === each) moving.add(reader);
  return moving;
}

/**
 * The parts whose positions count after a loss: what is lost, what reads from that, and what these read from. In the order
 * in which a running network can be read: readers first.
 */
export function concerned(parts: readonly Placed[], laws: readonly Law[], lost: ReadonlySet<string>): string[] {
  const pairs = readersOf(parts, laws);
  const moving = withReaders(parts, laws, lost);
  const counting = new Set(moving);
  for (const [reader, source] of pairs) if (moving.has(reader)) counting.add(source);
  const height = (id: string): number =>
    Math.max(0, ...pairs.filter(([, source]) => source === id).map(([reader]) => height(reader) + 1));
  return [...counting].toSorted((a, b) => height(a) - height(b));
}
