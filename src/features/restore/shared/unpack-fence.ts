import { hostname } from 'node:os';
import { toInstant } from '../../../core/names.ts';
import { type FenceEvidence, type OldNode, type Statement, UNPROVED } from '../../../core/restore/takeover.ts';
import { getSetLedger } from '../../../protocols/registry.ts';
import { findOtherHeir, recordTakeover } from '../../../vault/takeovers.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import type { VaultContext } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledger-ports.ts';
import { FenceMissing, OldNodeActive } from './errors.ts';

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
  const { state, seen, missing } = await collectOldNodeFenceEvidence(ctx, unpacking);
  if (state === 'active') throw new OldNodeActive(node, seen);
  if (state === 'unproved' && statement === undefined) throw new FenceMissing(node, missing);
  await recordTakeover(await ctx.openVault(), {
    node,
    seq,
    at: toInstant(ctx.clock.now()),
    to: prefixFolderWithHostname(to),
    seen: [...seen],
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
  const { start, end } = set.proof.receipts.get(component) ?? {};
  const reading = end?.value.reading;
  const inspect = getSetLedger(protocol).fence?.inspectBeforeStart;
  if (
    configured === undefined ||
    node === undefined ||
    !('maxSpread' in node) ||
    inspect === undefined ||
    start === undefined
  )
    return UNPROVED;
  if (end === undefined || reading?.status !== 'known' || reading.identity === null) return UNPROVED;
  const heir = await findOtherHeir(await ctx.openVault(), name, end.value.endedAt, prefixFolderWithHostname(to));
  const old: OldNode = { identity: reading.identity, at: start.value.source.at, ...(heir !== undefined && { heir }) };
  return await inspect(
    node,
    old,
    createNodePorts(configured, () => ctx.clock.now(), ctx.signal),
  );
}

const prefixFolderWithHostname = (folder: string): string => `${hostname()}:${folder}`;
