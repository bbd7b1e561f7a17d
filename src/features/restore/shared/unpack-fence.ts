import { hostname } from 'node:os';
import { toInstant } from '#core/names.ts';
import { type FenceEvidence, type OldNode, type Statement, UNPROVED } from '#core/restore/takeover.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { findOtherHeir, recordTakeover } from '#vault/records/takeovers.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import type { VaultContext } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { findFenceError } from './errors.ts';
import { findCapturedNode } from './reading.ts';

interface Unpacking {
  readonly set: VerifiedSet;
  readonly component: string;
  /** The new folder. */
  readonly to: string;
  readonly statement: Statement | undefined;
}

/**
 * A node that starts from a stored data folder has the old node's keys, so the old node must be fenced, as for a
 * restore into a running node. Records the evidence in the vault. Rejects with `OldNodeActive` or `FenceMissing`. Does
 * nothing for a ledger without a fence.
 */
export async function takeOverFromOldNode(ctx: VaultContext, unpacking: Unpacking): Promise<void> {
  const { set, component, to, statement } = unpacking;
  const { node, seq, protocol } = set.manifest.value;
  if (getSetLedger(protocol).fence === undefined) return;
  const evidence = await collectOldNodeFenceEvidence(ctx, unpacking);
  const refusal = findFenceError(node, evidence, statement);
  if (refusal !== undefined) throw refusal;
  await recordTakeover(await ctx.openVault(), {
    node,
    seq,
    at: toInstant(ctx.clock.now()),
    to: prefixFolderWithHostname(to),
    seen: [...evidence.seen],
    ...(statement && { statement }),
  });
  ctx.report({ type: 'progress', message: `${component} has the keys of ${node}: start it only once` });
}

async function collectOldNodeFenceEvidence(
  ctx: VaultContext,
  { set, component, to }: Unpacking,
): Promise<FenceEvidence> {
  const { node: name, protocol } = set.manifest.value;
  const configured = ctx.findConfig();
  const node = configured?.config.nodes.find((each) => each.name === name && each.protocol === protocol);
  const captured = findCapturedNode(set, component);
  const inspect = getSetLedger(protocol).fence?.inspectBeforeStart;
  if (!configured || !node || !('maxSpread' in node) || !inspect || !captured) return UNPROVED;
  const heir = await findOtherHeir(await ctx.openVault(), name, captured.endedAt, prefixFolderWithHostname(to));
  const old: OldNode = { ...captured.old, ...(heir !== undefined && { heir }) };
  return await inspect(
    node,
    old,
    createNodePorts(configured, () => ctx.clock.now(), ctx.signal),
  );
}

const prefixFolderWithHostname = (folder: string): string => `${hostname()}:${folder}`;
