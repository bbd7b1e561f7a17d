import { formatSetId } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { findSlotManifest, SETS } from '#vault/logs/manifest-log.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { confirmLease, endLeaseIfHeld, type LeasePorts, readLatestLease } from '#vault/records/leases.ts';
import { sealManifest as seal } from '#vault/sets/seal.ts';
import type { sealManifest } from './contract.ts';

export interface SealManifestPorts extends LeasePorts {
  readonly signer: Signer;
  readonly lookupProtocol: (name: string) => Protocol;
}

export async function run(
  { run, fence }: InputOf<typeof sealManifest>,
  ports: SealManifestPorts,
): Promise<OutputOf<typeof sealManifest>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  const since = (await readLatestLease(ports.vault, run.node, run.slot))?.value.head ?? 0;
  const sealed = await findSlotManifest(ports.vault, SETS, run, since);
  if (sealed !== undefined) return toSealManifestOutput(sealed);
  await confirmLease(ports, attempt);
  const manifest = await seal(run, fence, since, ports.lookupProtocol(run.protocol), ports);
  await endLeaseIfHeld(ports, attempt, 'sealed');
  return toSealManifestOutput(manifest);
}

function toSealManifestOutput({ value, sha256 }: StoredManifest): OutputOf<typeof sealManifest> {
  const { node, seq, verdict } = value;
  return {
    set: formatSetId(node, seq),
    seq,
    manifest: sha256,
    verdict: verdict.status === 'proven' ? 'proven' : 'unknown',
  };
}
