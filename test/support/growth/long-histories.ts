import { buildChainFileName, ChainAgreement, ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import type { Extent } from '#core/evidence/record.ts';
import { ComponentName, NetworkName, NodeName } from '#core/names.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getAgreementKey, getChainFileKey, getChainManifestKey, getRecordKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent, putSigned } from '#vault/logs/documents.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { claimSlotLease, endLeaseIfHeld } from '#vault/records/leases.ts';
import type { ToyChain } from '../chain/toy-chain.ts';
import { buildReading, buildToyRun, createToySteps, type Keys } from '../sets/toy-sets.ts';

export const NETWORK = NetworkName.parse('toy-net');

export interface Life {
  readonly vault: Vault;
  readonly keys: Keys;
  readonly node: string;
}

/** `count` times, `hours` apart, that end with `last`. */
export const listTimesUpTo = (last: Date, count: number, hours: number): Date[] =>
  Array.from({ length: count }, (_, n) => new Date(last.getTime() - (count - 1 - n) * hours * 3_600_000));

interface BackupOptions {
  /** The ledger end of the backup at a time. Default: it grows. */
  readonly getLedgerEnd?: (time: Date) => number;
  /** The address that the receipts name for a component. */
  readonly getSource?: (component: string) => string;
}

/** Backs up a Canton participant and its app at each time, with the real steps over toy captures. */
export async function writeToyBackups(
  { vault, keys, node }: Life,
  times: readonly Date[],
  options: BackupOptions = {},
) {
  const { getLedgerEnd = (time) => time.getTime(), getSource = (component) => `toy://${component}` } = options;
  const components = ['app', 'participant'].map((role) => ({ component: ComponentName.parse(role), role }));
  for (const time of times) {
    const readings: Record<string, Reading> = {
      app: buildReading('app', 'ingested-offset', 0),
      participant: buildReading('participant', 'ledger-end', getLedgerEnd(time)),
    };
    const run = buildToyRun(toSlot(time), { node: NodeName.parse(node), protocol: 'canton', components });
    const steps = createToySteps({ vault, keys, protocol: getProtocol('canton'), now: () => time }, run, readings);
    steps.ports.captures.source = ({ component }) => ({ kind: 'postgres', at: getSource(component) });
    const claimed = await steps.claim();
    if (claimed.outcome !== 'taken') throw new Error(`slot ${run.slot} is ${claimed.outcome}`);
    await steps.capture(claimed.fence);
    await steps.seal(claimed.fence);
  }
}

/** Runs the retention Lambda's step. A number stands for `keepLast`. */
export const runRetention = (
  { vault, keys, node }: Life,
  janitor: VaultJanitor,
  keep: number | RetentionPolicy,
  now: Date,
) =>
  retainNode(
    { node: NodeName.parse(node) },
    {
      vault,
      network: NETWORK,
      janitor,
      signer: keys.signer,
      clock: { now: () => now },
      snapshots: { list: async () => [], remove: async () => 'gone' },
      policy: { scheduled: [node], keep: typeof keep === 'number' ? { keepLast: keep } : keep, timeZone: 'UTC' },
      lookupProtocol: getProtocol,
    },
  );

/** Writes a history with one block for each time, from genesis on, as a release without summaries did. */
export async function writeChainRuns({ vault, keys, node }: Life, chain: ToyChain, times: readonly Date[]) {
  await initOrAssertVaultNetwork(vault, NETWORK);
  const signer = await storeSignerPublicKey(vault, keys.signer);
  const getBlock = (number: number) => ({ number, hash: chain.hashes[number] ?? `0x${'0'.repeat(64)}` });
  const put = async (key: string, value: unknown) => ({
    key,
    sha256: (await putDocumentIfAbsent(vault, key, value)).sha256,
  });
  let previous: string | null = null;
  for (const [number, time] of times.entries()) {
    const slot = toSlot(time);
    const at = time.toISOString();
    const end = getBlock(number);
    const attempt = { network: NETWORK, node, slot, fence: 1 };
    const leasePorts = { vault, clock: { now: () => time }, isHolderGone: () => false };
    await claimSlotLease(leasePorts, HISTORY, slot, attempt);
    const body = chain.blocks[number] ?? new Uint8Array();
    const name = buildChainFileName(slot, { start: number, end: number }, 'none');
    await vault.putOnce(getChainFileKey(node, name), body);
    const answers = [{ validator: 'one', at, ...end, outcome: 'agrees' }];
    const evidence = { end, rule: 'all', monitor: 'monitor', answers, rounds: 1 };
    const block = { ...end, parentHash: getBlock(number - 1).hash };
    const record = ChainRecord.parse({
      format: 'ledgerhold/chain-record/1',
      network: NETWORK,
      node,
      slot,
      file: { name, size: body.length, sha256: sha256(body), compression: 'none', blockBytes: body.length },
      start: block,
      end: block,
      transactions: 2,
      rules: {},
      client: 'toy',
      exportedAt: at,
      evidence,
    });
    const agreement = ChainAgreement.parse({
      format: 'ledgerhold/chain-agreement/1',
      ...attempt,
      after: number,
      base: number === 0 ? null : getBlock(number - 1),
      orphaned: [],
      evidence,
    });
    const manifest = ChainManifest.parse({
      format: 'ledgerhold/chain-manifest/1',
      ...attempt,
      protocol: 'ethereum',
      seq: number + 1,
      previous,
      reason: 'schedule',
      sealedAt: at,
      agreement: await put(getAgreementKey(attempt), agreement),
      records: [await put(getRecordKey(node, name), record)],
      orphaned: [],
      head: end,
      signer,
    });
    previous = (await putSigned(vault, keys.signer, getChainManifestKey(node, number + 1), manifest)).sha256;
    await endLeaseIfHeld(leasePorts, attempt, 'sealed');
  }
}

/** Writes `count` evidence records, as if each backup or run had been read back by itself. */
export async function recordReads({ vault, keys, node }: Life, count: number, getExtent: (n: number) => Extent) {
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);
  const writer = {
    vault,
    network: NETWORK,
    trust,
    signer: keys.signer,
    clock: { now: () => new Date() },
    by: 'read-back',
  };
  for (let n = 1; n <= count; n += 1) await recordResults(writer, node, [{ kind: 'read', files: [], ...getExtent(n) }]);
}
