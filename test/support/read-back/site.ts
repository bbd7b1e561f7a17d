import { toAssessment } from '#core/checks/assessment.ts';
import { NodeName } from '#core/names.ts';
import { HELD_FOREVER } from '#core/sets/hold.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { type ByteRange, type StoredObject, VaultUnavailable } from '#core/vault.ts';
import { run as runReadBack } from '#lambdas/read-back/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { overdueReadsCheck } from '#vault/checks/read-back.ts';
import { type ReadBackRequest, readBackNode } from '#vault/read-back/read-back.ts';
import { buildVaultReport } from '#vault/reports/build.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { NETWORK } from '../growth/long-histories.ts';
import { createPruningNode, DAY_MS } from '../history/node.ts';
import { generateKeys } from '../sets/toy-sets.ts';

/** A bucket with an archive storage class, which notes the numbers of the dumps that are read. */
export class Bucket extends CountingVault {
  readonly cold = new Set<string>();
  /** The keys that are in Glacier Instant Retrieval. */
  charged = /^$/;
  readonly dumpsRead: number[] = [];

  override read(key: string, range?: ByteRange): AsyncIterable<Uint8Array> {
    if (this.cold.has(key)) throw new VaultUnavailable(`${key} is archived`, 'Restore it.');

    const [, seq] = /run-(\d+)\/1\/participant\.bin$/.exec(key) ?? [];
    if (seq !== undefined) this.dumpsRead.push(Number(seq));
    return super.read(key, range);
  }

  override async *list(prefix: string, startAfter = ''): AsyncIterable<StoredObject> {
    for await (const each of super.list(prefix, startAfter))
      yield {
        ...each,
        isArchived: this.cold.has(each.key),
        ...(this.charged.test(each.key) && { chargedClass: 'GLACIER_IR' }),
      };
  }
}

const keys = generateKeys();

/** The node `bank` with two vaults, in virtual time. With `secondKeepsAll`, nothing expires in the second. */
export async function createReadBackSite(keep: RetentionPolicy, { everyHours = 24, secondKeepsAll = false } = {}) {
  const vault = new Bucket();
  const second = new Bucket();
  // A vault recognizes its own retention summaries by its address.
  Object.assign(second, { url: 'memory:second' });
  const node = createPruningNode(vault, vault, keys);
  const clock = { now: () => new Date(node.time.ms) };
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);
  const signal = AbortSignal.any([]);
  const ports = { vault, network: NETWORK, trust, signer: keys.signer, clock, signal, lookupProtocol: getProtocol };
  const policies = { first: keep, second: secondKeepsAll ? {} : keep, timeZone: 'UTC' };
  const checked = { name: 'bank', kind: 'sets' } as const;
  const inspect = () =>
    createInspector([checked], {
      ...ports,
      now: clock.now(),
      readTrust: async () => trust,
      verifySnapshots: async () => [],
      inspectSecret: async () => ({}),
    });
  const wait = (days: number): void => void (node.time.ms += days * DAY_MS);

  return {
    ...node,
    vault,
    second,
    wait,
    hold: (seq: number) =>
      placeRetentionHold({ node: NodeName.parse('bank'), seq, by: 'audit', until: new Date(HELD_FOREVER) }, ports),
    /** Takes the next scheduled backups, applies retention, and updates the second vault. Resolves to the kept numbers. */
    async backUp(count = 1): Promise<number[]> {
      for (let n = 0; n < count; n += 1) {
        wait(everyHours / 24);
        await node.backUp({ bound: 0, end: 1 });
      }
      const copy = () => {
        for (const [key, body] of vault.objects)
          if (!second.objects.has(key) && !key.startsWith('evidence/')) second.overwrite(key, body);
      };
      if (secondKeepsAll) copy();

      const { plan, kept } = await node.prune(keep);
      copy();
      const expired = secondKeepsAll ? [] : plan.sets.filter((each) => !each.keep);
      for (const { set } of expired) await second.remove(node.getDumpKey(set.seq));
      return kept;
    },
    /** One pass, as under `serve`. */
    read: (bytesPerDay: number, more: Partial<ReadBackRequest> = {}) =>
      readBackNode(
        { ...ports, janitor: vault, second: { vault: second, janitor: second } },
        { node: 'bank', kind: 'sets', bytesPerDay, policies, everySeconds: everyHours * 3600, ...more },
      ),
    readOnAws(bytesPerDay: number) {
      const retention = { keep, second: policies.second, timeZone: 'UTC' };
      return runReadBack({}, { ...ports, second, bytesPerDay, retention, journal: { note() {}, failure() {} } });
    },
    readFigures: async () => (await inspect().readCoverage(checked)).figures,
    async check() {
      const findings = await overdueReadsCheck.run(checked, inspect());
      const results = [{ check: overdueReadsCheck, subject: 'bank', checkedAt: clock.now(), findings }];
      return toAssessment({ now: clock.now(), results, skipped: [], recovery: [] }).findings;
    },
    readAdvice: async () => (await inspect().readCoverage(checked)).register?.advice?.bytesPerDay,
    async assessIntegrity() {
      const period = { from: node.time.ms - DAY_MS, to: node.time.ms };
      const options = { ...ports, second, period, publicKeys: [keys.publicKey], policy: undefined };
      const { controls } = await buildVaultReport({ ...options, now: clock.now(), createdBy: 'test' });
      return controls.find(({ id }) => id === 'integrity');
    },
  };
}
