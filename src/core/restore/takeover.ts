import * as z from 'zod';
import { Instant, NodeName, Seq } from '../names.ts';

/** The node that a set was captured from, by its receipts. */
export interface OldNode {
  readonly identity: string;
  /** The node's address at capture time. */
  readonly at: string;
  /** Address of the node that has since received its keys in an earlier restore. */
  readonly heir?: string;
}

/** What shows whether the node that a restore replaces can still act with its keys. */
export interface FenceEvidence {
  /** `active`: the old node can still act, despite any statement. `unproved`: an operator must confirm it cannot. */
  readonly state: 'fenced' | 'unproved' | 'active';
  /** The observations, one sentence each. */
  readonly seen: readonly string[];
  /** The evidence that is still needed, one sentence each. */
  readonly missing: readonly string[];
}

export const UNPROVED: FenceEvidence = { state: 'unproved', seen: [], missing: [] };

/** An operator's confirmation that the old node is stopped and will stay stopped. */
export const Statement = z.strictObject({ by: z.string().min(1), because: z.string().min(1).optional() });
export type Statement = z.infer<typeof Statement>;

export const formatStatement = ({ by, because }: Statement): string =>
  because === undefined ? by : `${by}: ${because}`;

/**
 * `takeovers/<node>/<n>.json`: records that a running node receives another node's keys, with the evidence that the old
 * node is fenced. Written before the first key is sent.
 */
export const Takeover = z.strictObject({
  format: z.literal('ledgerhold/takeover/1'),
  node: NodeName,
  /** The number of this record. It and the node must match the vault key `takeovers/<node>/<n>.json`. */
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

/** Describes which node holds the keys now, and the evidence that the old one is fenced. */
export const describeTakeover = ({ to, at, node, seq, seen, statement }: Takeover): string =>
  [
    `the node at ${to}, since ${at}, with the keys of ${node}/${seq}`,
    ...seen,
    ...(statement === undefined ? [] : [`the old one is stopped, says ${formatStatement(statement)}`]),
  ].join('; ');
