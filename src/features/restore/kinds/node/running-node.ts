import { toInstant } from '#core/names.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type FenceEvidence, type OldNode, type Statement, type Takeover, UNPROVED } from '#core/restore/takeover.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { getTakeoversPrefix } from '#vault/layout/layout.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { findOtherHeir } from '#vault/records/takeovers.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import type { VerifiedSet, VerifySetOptions } from '#vault/verify/verified-set.ts';
import { findFenceError } from '../../shared/errors.ts';
import { hasEncryptedArtifact } from '../../shared/open-artifact.ts';
import { verifyCurrentSet } from '../../shared/planned-set.ts';
import { findCapturedNode } from '../../shared/reading.ts';
import type { ApplyOptions } from '../dump/load/restore.ts';

export interface RunningNodeOptions extends VerifySetOptions, Pick<ApplyOptions, 'decrypt' | 'clock'> {
  /** The confirmation that the old node is stopped and stays stopped; absent if nobody gave one. */
  readonly statement?: Statement;
  /** Checks that the old node can no longer act. Absent for a ledger that has no way to tell. */
  readonly fence?: {
    readonly inspect: (old: OldNode) => Promise<FenceEvidence>;
    /** Pauses a new node that already has the old node's keys. */
    readonly pauseNewNode: (old: OldNode) => Promise<void>;
  };
  /** Records the evidence that only one node can act. Called before the new node gets the first key. */
  readonly record: (takeover: Omit<Takeover, 'format' | 'n'>) => Promise<void>;
  /** Rejects if the node must not get a component. Changes nothing. */
  readonly preflight: (component: string, bytes: Uint8Array) => Promise<void>;
  /** Sends a component's captured bytes to the node, and resolves to the ledger's summary of the import. */
  readonly importComponent: (component: string, bytes: Uint8Array) => Promise<Readonly<Record<string, string>>>;
}

/** The result of restoring one component into a node. */
export interface NodeImport {
  readonly component: string;
  readonly at: string;
  /** The ledger's summary, as labels and texts. */
  readonly result: Readonly<Record<string, string>>;
}

/** Whether the captured node, or one that has got its keys since, can still act. Changes nothing. */
export async function inspectOldNode(
  plan: RestorePlan,
  set: VerifiedSet,
  options: { readonly vault: Vault; readonly fence?: { readonly inspect: (old: OldNode) => Promise<FenceEvidence> } },
): Promise<{ readonly evidence: FenceEvidence; readonly old: OldNode | undefined }> {
  const [captured] = plan.components.flatMap(({ component, target }) => {
    const found = findCapturedNode(set, component);
    return target.kind === 'node' && found ? { ...found, to: target.at } : [];
  });
  if (captured === undefined) return { old: undefined, evidence: UNPROVED };
  const damaged: Finding[] = [];
  const heir = await readOrAddFinding(damaged, getTakeoversPrefix(plan.node), () =>
    findOtherHeir(options.vault, plan.node, captured.endedAt, captured.to),
  );
  const old: OldNode = { ...captured.old, ...(heir !== undefined && { heir }) };
  const evidence = (await options.fence?.inspect(old)) ?? UNPROVED;
  return { old, evidence: damaged.length === 0 ? evidence : downgradeEvidenceForDamage(evidence, damaged) };
}

/** With damaged takeover records, it is unknown which node has received the keys since the capture. */
const downgradeEvidenceForDamage = (
  { state, seen, missing }: FenceEvidence,
  damaged: readonly Finding[],
): FenceEvidence => ({
  state: state === 'active' ? state : 'unproved',
  seen,
  missing: [...missing, ...damaged.map(({ text }) => text)],
});

/**
 * Restores a set into a running node. A component is read and verified completely before any of it is sent. After an
 * interruption, call it again to continue. Rejects like `restorePlannedDatabases`, with `OldNodeActive`, or with the node's error.
 */
export async function restoreIntoNode(
  plan: RestorePlan,
  options: RunningNodeOptions,
): Promise<{ readonly imports: readonly NodeImport[]; readonly fence: FenceEvidence }> {
  const { evidence: fence, old } = await inspectOldNode(plan, await verifyCurrentSet(plan, options), options);
  const { node, seq } = plan;
  const { statement, clock } = options;
  const refusal = findFenceError(node, fence, statement);
  if (refusal !== undefined) {
    if (old !== undefined) await options.fence?.pauseNewNode(old);
    throw refusal;
  }
  const imports: NodeImport[] = [];
  await forEachDecryptedNodeComponent(plan, options, async (component, to, bytes) => {
    await options.preflight(component, bytes);
    if (imports.length === 0) {
      const at = toInstant(clock.now());
      await options.record({ node, seq, to, at, seen: [...fence.seen], ...(statement && { statement }) });
    }
    imports.push({ component, at: to, result: await options.importComponent(component, bytes) });
  });
  return { imports, fence };
}

/** For a dry run: rejects as `restoreIntoNode` would. Resolves to false if the components cannot be decrypted here. */
export async function preflightComponentsIfDecryptable(
  plan: RestorePlan,
  options: Pick<RunningNodeOptions, 'vault' | 'decrypt' | 'preflight'>,
): Promise<boolean> {
  if (hasEncryptedArtifact(plan) && options.decrypt === undefined) return false;
  await forEachDecryptedNodeComponent(plan, options, (component, _at, bytes) => options.preflight(component, bytes));
  return true;
}

/** Decrypts each component that is restored into a running node, passes it to `use`, then wipes the bytes. */
async function forEachDecryptedNodeComponent(
  { components }: RestorePlan,
  { vault, decrypt }: Pick<RunningNodeOptions, 'vault' | 'decrypt'>,
  use: (component: string, nodeAddress: string, bytes: Uint8Array) => Promise<void>,
): Promise<void> {
  for (const { component, artifact, target } of components) {
    if (target.kind !== 'node') continue;
    const bytes = Buffer.concat(await Array.fromAsync(openDecodedArtifactStream(vault, artifact, decrypt)));
    try {
      await use(component, target.at, bytes);
    } finally {
      // The buffer may contain private keys.
      bytes.fill(0);
    }
  }
}
