import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type Delivered, type DeliveryReceipt, NOTHING_DELIVERED } from '../../src/core/members/delivery.ts';
import { type Member, MemberId } from '../../src/core/members/members.ts';
import type { ManifestUnit } from '../../src/core/members/verify-receipts.ts';
import { NetworkName, Seq, toInstant } from '../../src/core/names.ts';
import { sha256 } from '../../src/io/digest.ts';
import { createFolderVault } from '../../src/local/folder-vault.ts';
import { getProtocol } from '../../src/protocols/registry.ts';
import { appendReceipt, type DeliveredState } from '../../src/vault/members/deliveries.ts';
import { updateMember } from '../../src/vault/members/members.ts';
import { verifyVaultUsingCheckpoints } from '../../src/vault/verify/checkpoint.ts';
import { verifyVault } from '../../src/vault/verify/verify.ts';
import { MemoryVault } from '../../test/fakes/memory-vault.ts';
import { createMemoryCheckpoints } from '../../test/support/checkpoints.ts';
import { createToySigner, ToyHistory } from '../../test/support/members/toy-deliveries.ts';
import type { BenchResult } from '../result.ts';

const RUNS = 3000;
const MEMBERS = 50;
/** Four runs a day, and a delivery a week. */
const RUNS_PER_DELIVERY = 28;
const LIMIT_SECONDS = 2;

const NETWORK = NetworkName.parse('acme');
const NOW = new Date('2026-11-01T00:00:00Z');
const AT = toInstant(NOW);

/** Times `verify` of a long history with many members in a folder vault, with and without a checkpoint. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-again-'));
  try {
    const { objects, publicKey } = await buildFilledVault();
    for (const [key, body] of objects) {
      mkdirSync(dirname(join(folder, key)), { recursive: true });
      writeFileSync(join(folder, key), body);
    }
    const checkpoints = createMemoryCheckpoints(() => NOW);
    const measureVerify = async (): Promise<{ readonly seconds: number; readonly isSince: boolean }> => {
      const began = performance.now();
      const cpu = process.cpuUsage();
      const options = {
        vault: createFolderVault(folder),
        publicKeys: [publicKey],
        lookupProtocol: getProtocol,
        depth: 'bytes',
      } as const;
      const report = await verifyVaultUsingCheckpoints({ ...options, newest: true }, checkpoints);
      if (report.status !== 'proven' || report.members.length !== MEMBERS)
        throw new Error(`${report.status}, not proven`);
      const { user, system } = process.cpuUsage(cpu);
      const seconds = (performance.now() - began) / 1000;
      const isSince = report.checkpoint !== undefined;
      console.log(
        `${isSince ? 'with' : 'without'} a checkpoint: ${((user + system) / 1e6).toFixed(2)} s of processor time`,
      );
      return { seconds, isSince };
    };
    const full = await measureVerify();
    const again = await measureVerify();
    if (!again.isSince) throw new Error('the checkpoint was not used');
    return {
      name: 'verify-again',
      unit: 's',
      ours: again.seconds,
      peer: { name: `the same ${objects.size} files, all read`, value: full.seconds },
      ratio: again.seconds / full.seconds,
      limit: { name: `${LIMIT_SECONDS} s for ${RUNS} runs and ${MEMBERS} members`, value: LIMIT_SECONDS },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function buildFilledVault(): Promise<{
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly publicKey: string;
}> {
  const vault = new MemoryVault();
  const signer = createToySigner();
  const publicKey = await signer.publicKeyPem();
  const registry = { vault, clock: { now: () => NOW }, network: NETWORK, by: 'a benchmark' };
  const members: Member[] = [];
  for (let n = 0; n < MEMBERS; n++) {
    const member = MemberId.parse(`bank-${n}`);
    await updateMember(registry, member, { what: 'register', destination: { kind: 'folder', path: `/${member}` } });
    await updateMember(registry, member, { what: 'check', report: { at: AT, faults: [], reads: true } });
    members.push((await updateMember(registry, member, { what: 'set', environmentBackupTarget: true })).value);
  }
  const history = new ToyHistory(vault, signer);
  for (let run = 0; run < RUNS; run++) await history.seal(Buffer.from(`${run}`));
  const { reached } = await verifyVault({
    vault,
    publicKeys: [publicKey],
    lookupProtocol: getProtocol,
    depth: 'structure',
  });
  const batches = Map.groupBy(reached.units, ({ seq }) => Math.ceil(seq / RUNS_PER_DELIVERY));
  const parts = [...batches.values()].map((units) => buildReceiptPart(vault, units));
  for (const member of members) {
    let state: DeliveredState = { head: undefined, cursors: {}, held: new Map(), totals: NOTHING_DELIVERED };
    const url = `file:///${member.member}/ledgerhold/${NETWORK}/${member.member}`;
    for (const part of parts) state = await appendReceipt({ ...registry, signer }, member, state, { url, ...part });
  }
  return { objects: vault.objects, publicKey };
}

/** Builds the receipt entries and cursors that a delivery of `units` would record. */
function buildReceiptPart(
  vault: MemoryVault,
  units: readonly ManifestUnit[],
): { readonly delivered: readonly Delivered[]; readonly cursors: DeliveryReceipt['cursors'] } {
  const delivered = units.flatMap(({ seq, objects }) =>
    objects.map(({ key, kind }): Delivered => {
      const body = vault.objects.get(key) ?? new Uint8Array();
      const manifest = Seq.parse(seq);
      return { key, kind, size: body.length, sha256: sha256(body), manifest, at: AT, outcome: 'written' };
    }),
  );
  const last = units.at(-1);
  if (last === undefined) return { delivered, cursors: {} };
  const { node, seq, sha256: digest, sealedAt, head } = last;
  const cursor = { seq: Seq.parse(seq), sha256: digest, sealedAt, block: head?.number ?? null };
  return { delivered, cursors: { [node]: cursor } };
}
