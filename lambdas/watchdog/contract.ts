import * as z from 'zod';
import { MessageTest, SubscribedTopic } from '#core/checks/messages.ts';
import { SourceNode, WatchedNode } from '#core/checks/watched-node.ts';
import { NetworkName } from '#core/names.ts';
import { DeclaredQuotas } from '#core/snapshots/quota.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';

/** Measures in the vault whether every node could be restored now, writes metrics, and sends new problems. */
export const watchdog = defineStep({
  name: 'watchdog',
  env: [...VAULT_ENV, 'SIGNING_KEY', 'ENVELOPE_KEY', 'BUCKET_KEY'],
  /** The schedule passes the watched nodes as input, because they would not fit into the Lambda's environment. */
  input: z.strictObject({
    network: NetworkName,
    /** The stack with the config, for the commands in remedies. */
    stack: z.string().optional(),
    /** Whether a component of any node is captured as a snapshot. */
    snapshots: z.boolean(),
    /** From `aws.snapshotQuota`. */
    snapshotQuotas: DeclaredQuotas.optional(),
    /** Whether this call also takes the network-wide measurements: keys and the snapshot quota. */
    ofNetwork: z.boolean(),
    /** ARNs of the keys of the identities' secrets. The vault's keys are in the environment. */
    keys: z.array(z.string()).max(100),
    /** Fingerprints of the keys that signed before the stack's own. */
    earlierKeys: z.array(z.string()).optional(),
    /** With `ofNetwork`: the nodes of all groups. This call also watches the kept backups of every other node. */
    watched: z.array(z.string()).optional(),
    nodes: z.array(WatchedNode).max(1000),
    /** Of the whole network. Those that are not in `nodes` are only compared with. */
    sources: z.array(SourceNode).optional(),
    /** From `notify test`: sends a test message, lists the topics, and measures nothing. */
    test: z.strictObject({ sender: z.string().max(300) }).optional(),
    /** From `doctor`: only lists the topics with their subscriptions. */
    listsTopics: z.boolean().optional(),
  }),
  output: z.strictObject({
    watched: z.int(),
    unreadable: z.int(),
    test: MessageTest.optional(),
    topics: z.array(SubscribedTopic).optional(),
  }),
  errors: [],
});
