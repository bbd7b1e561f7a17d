import { setId } from '../../src/core/names.ts';
import type { Signer } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import { assertHeld, endLease, type LeasePorts, latestLease } from '../../src/vault/leases.ts';
import { manifestOfSlot, SETS } from '../../src/vault/links.ts';
import type { StoredManifest } from '../../src/vault/manifests.ts';
import { sealManifest as seal } from '../../src/vault/sets/seal.ts';
import type { sealManifest } from './contract.ts';

export interface SealManifestPorts extends LeasePorts {
  readonly signer: Signer;
  readonly protocolNamed: (name: string) => Protocol;
}

export async function run(
  { run, fence }: InputOf<typeof sealManifest>,
  ports: SealManifestPorts,
): Promise<OutputOf<typeof sealManifest>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  const since = (await latestLease(ports.vault, run.node, run.slot))?.value.head ?? 0;
  const sealed = await manifestOfSlot(ports.vault, SETS, run, since);
  if (sealed !== undefined) return answer(sealed);
  await assertHeld(ports, attempt);
  const manifest = await seal(run, fence, since, ports.protocolNamed(run.protocol), ports);
  await endLease(ports, attempt, 'sealed');
  return answer(manifest);
}

function answer({ value, sha256 }: StoredManifest): OutputOf<typeof sealManifest> {
  const { node, seq, verdict } = value;
  return { set: setId(node, seq), seq, manifest: sha256, verdict: verdict.status === 'proven' ? 'proven' : 'unknown' };
}
