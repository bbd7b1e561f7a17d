import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Delivered, type DeliveryReceipt, NOTHING_DELIVERED } from '#core/members/delivery.ts';
import { type Member, MemberId } from '#core/members/members.ts';
import type { ManifestUnit } from '#core/members/verify-receipts.ts';
import { Seq, toInstant } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { NETWORK } from '#test/support/growth/long-histories.ts';
import { appendReceipt, type DeliveredState } from '#vault/members/deliveries.ts';
import { updateMember } from '#vault/members/members.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { BenchResult } from '../result.ts';
import { computeMedian, measureSeconds } from '../support/rounds.ts';
import { buildChainHistory, describeChainNode, keys, runCli, writeFolderSite } from '../support/sites.ts';
import { chooseSize } from '../support/size.ts';

/** A vault of fewer than 1,000 documents gets no checkpoint. */
const RUNS = chooseSize(3000, 300);
const MEMBERS = chooseSize(50, 2);
/** Four runs a day, and a delivery a week. */
const RUNS_PER_DELIVERY = 28;
/** Each round verifies everything once, and then a few times behind the checkpoint. */
const ROUNDS = chooseSize(3, 1);
const REPEATS = chooseSize(3, 1);
const MAX_RATIO = 0.1;

const NOW = new Date();
const AT = toInstant(NOW);

/** Times the built CLI's `verify` of a long history with many members in a folder, with and without a checkpoint. */
export async function run(): Promise<BenchResult> {
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-again-'));
  try {
    const vault = new CountingVault();
    await buildChainHistory(vault, RUNS);
    await addMembersWithReceipts(vault);
    // `verify` does not ask the nodes.
    writeFolderSite(cwd, vault, { nodes: [describeChainNode('http://127.0.0.1:9')] });
    const measureVerify = (hasCheckpoint: boolean) =>
      measureSeconds(async () => {
        const flags = hasCheckpoint ? [] : ['--no-checkpoint'];
        const { members, checkpoint } = JSON.parse(await runCli(cwd, ['verify', '--json', ...flags]));
        if (members.length !== MEMBERS) throw new Error(`${members.length} members were verified`);
        if ((checkpoint !== null) !== hasCheckpoint) throw new Error(`the checkpoint is ${JSON.stringify(checkpoint)}`);
      });
    const seconds = { full: [] as number[], again: [] as number[] };
    for (let round = 0; round < ROUNDS; round += 1) {
      seconds.full.push(await measureVerify(false));
      for (let n = 0; n < REPEATS; n += 1) seconds.again.push(await measureVerify(true));
    }
    const full = computeMedian(seconds.full);
    const again = computeMedian(seconds.again);
    return {
      name: 'verify-again',
      unit: 's',
      ours: again,
      peer: { name: `the same ${vault.objects.size} files, all read`, value: full },
      ratio: again / full,
      limit: { name: `${MAX_RATIO} times that`, value: MAX_RATIO * full },
    };
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

async function addMembersWithReceipts(vault: CountingVault): Promise<void> {
  const { signer } = keys;
  const registry = { vault, clock: { now: () => NOW }, network: NETWORK, by: 'a benchmark' };
  const members: Member[] = [];
  for (let n = 0; n < MEMBERS; n++) {
    const member = MemberId.parse(`bank-${n}`);
    await updateMember(registry, member, { what: 'register', destination: { kind: 'folder', path: `/${member}` } });
    await updateMember(registry, member, { what: 'check', report: { at: AT, faults: [], reads: true } });
    members.push((await updateMember(registry, member, { what: 'set', environmentBackupTarget: true })).value);
  }
  const { reached } = await verifyVault({
    vault,
    publicKeys: [keys.publicKey],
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
}

/** Builds the receipt entries and cursors that a delivery of `units` would record. */
function buildReceiptPart(
  vault: CountingVault,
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
