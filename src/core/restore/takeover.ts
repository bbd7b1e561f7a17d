import * as z from 'zod';
import { Instant, NodeName, Seq } from '../names.ts';

/** The node that a set was captured from, by its receipts. */
export interface OldNode {
  readonly identity: string;
  /** Its address at that time. */
  readonly at: string;
  /** Address of the node that has got its keys since, by an earlier restore. */
  readonly heir?: string;
}

/** What shows whether the node that a restore replaces can still act with its keys. */
export interface FenceEvidence {
  /** `active`: it can, whatever a person says. `unproved`: a person must say that it cannot. */
  readonly state: 'fenced' | 'unproved' | 'active';
  /** One sentence each. */
  readonly seen: readonly string[];
  /** What would prove it; one sentence each. */
  readonly missing: readonly string[];
}

/** A person’s word that the old node is stopped and stays so. */
export const Statement = z.strictObject({ by: z.string().min(1), because: z.string().min(1).optional() });
export type Statement = z.infer<typeof Statement>;

export const statementText = ({ by, because }: Statement): string => (because === undefined ? by : `${by}: ${because}`);

/**
 * A running node gets the keys of another one, and why only one of them can act: `takeovers/<node>/<n>.json`. Written before
 * the first key is sent.
 */
export const Takeover = z.strictObject({
  format: z.literal('ledgerhold/takeover/1'),
  node: NodeName,
  /** Node and version must be those in the key. */
  n: z.int().min(1),
  /** Number of the restored set. */
  seq: Seq,
  at: Instant,
  /** Address of the new node. */
  to: z.string().min(1),
  seen: z.array(z.string()),
  statement: Statement.optional(),
});
export type Takeover = z.infer<typeof Takeover>;

/** Who may act now, and why only that one. */
export const takeoverText = ({ to, at, node, seq, seen, statement }: Takeover): string =>
  [
    `the node at ${to}, since ${at}, with the keys of ${node}/${seq}`,
    ...seen,
    ...(statement === undefined ? [] : [`the old one is stopped, says ${statementText(statement)}`]),
  ].join('; ');
