/** Two vaults in memory, with the real copy and each kind of pass. */

import type { Result } from '#core/evidence/record.ts';
import { formatSetId, NodeName, toInstant } from '#core/names.ts';
import { ColdObject, VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { run as copyVault } from '#lambdas/copy-vault/run.ts';
import type { CopyRetention } from '#lambdas/prune-copies/contract.ts';
import { run as pruneCopies } from '#lambdas/prune-copies/run.ts';
import type { RetainPolicy } from '#lambdas/retain-node/contract.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { openRetentionLog } from '#vault/policy/state.ts';
import { readEvidence, recordResults } from '#vault/records/evidence.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { prepareNodePass } from '#vault/retention/node-pass.ts';
import { expireSet } from '#vault/sets/expire.ts';
import { CountingVault } from '../../fakes/counting-vault.ts';
import { NETWORK } from '../growth/long-histories.ts';
import { type BackupOptions, backUpParticipant, NODE } from './site.ts';
import { keys } from './use-site.ts';

/** In Auckland, the second backup is already of the new year. */
export const NEW_YEAR = ['2026-12-30T08:00:00Z', '2026-12-31T20:00:00Z', '2027-01-01T08:00:00Z'];
export const DAYS = ['2026-12-01', '2026-12-02', '2026-12-03', '2026-12-04'];
export const HISTORY = { keep: { keepLast: 1, history: 'forever' }, timeZone: 'UTC' } as const;
export const HALF_DAYS = ['2026-12-31T12:00:00Z', '2027-01-01T00:00:00Z', '2027-01-01T12:00:00Z'];
export const LAST = { keep: { keepLast: 1 }, timeZone: 'UTC' };
export const YEARLY = { keep: { yearly: 7 }, timeZone: 'UTC' };
export const SECOND = { url: 'memory://second', keep: { yearly: 7 } };

export const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);

export function denyWrites(vault: CountingVault, prefix: string): void {
  const putOnce = vault.putOnce.bind(vault);
  vault.putOnce = (key, body) =>
    key.startsWith(prefix) ? Promise.reject(new VaultUnavailable('denied', 'Allow it.')) : putOnce(key, body);
}

/** Moves the matching objects to an archive class. */
export function freeze(vault: CountingVault, isCold: (key: string) => boolean): void {
  const list = vault.list.bind(vault);
  const read = vault.read.bind(vault);

  vault.list = async function* (...range) {
    for await (const object of list(...range)) yield { ...object, isArchived: isCold(object.key) };
  };
  vault.read = async function* (key, range) {
    if (isCold(key)) throw new ColdObject(vault.url, key, { command: 'thaw', name: key, isUnderWay: false });
    yield* read(key, range);
  };
}

export function createAccounts() {
  const first = new CountingVault();
  const second = Object.assign(new CountingVault(), { url: 'memory://second' });
  const dumps: string[] = [];
  const notes: string[] = [];
  const clock = { now: () => new Date(first.modifiedAt) };
  const journal = { note: (event: string) => void notes.push(event), failure: () => {} };
  const none = { list: async () => [], remove: async () => 'removed' as const };
  const gauges = { set: (name: string) => void notes.push(name) };
  const ports = { network: NETWORK, clock, journal, gauges };
  const signing = { ...ports, vault: first, janitor: first, signer: keys.signer, trust, by: 'test' };
  const record = (...results: Result[]) => recordResults(signing, NODE, results);
  const readSet = (seq: number) => requireSetBySelector(first, `${NODE}/${seq}`);

  const setTime = (time: string): void => {
    for (const vault of [first, second]) vault.modifiedAt.setTime(Date.parse(time));
  };
  const copy = () => {
    const large = { atLeast: Infinity, copy: async () => undefined };
    return copyVault(
      { startedAt: ports.clock.now().toISOString() },
      { ...ports, vault: first, second, large, timeBudgetMs: Infinity },
    );
  };

  return {
    first,
    second,
    notes,
    clock,
    setTime,
    copy,
    signing,
    record,
    readManifest: async (seq: number) => (await readSet(seq)).manifest.value,
    readEvidence: () => readEvidence(signing, NODE, clock.now()),
    readState: () => openRetentionLog(first, NODE, { trust }).read(),
    getDump: (seq: number): string => dumps[seq - 1] ?? '',
    getReceipt: (seq: number): string =>
      dumps[seq - 1]?.replace('participant.bin', 'receipts/participant.end.json') ?? '',
    /** Expires backups in the first vault, whatever keeps them. */
    async expire(...seqs: number[]): Promise<void> {
      for (const seq of seqs)
        await expireSet({ stored: await readSet(seq), snapshots: new Map() }, ['a test'], signing);
    },
    /** Records the restore of a backup, or its undo. */
    recover: (act: 'restored' | 'undone', seq: number) =>
      appendRestoreEntry(first, keys.signer, {
        network: NETWORK,
        node: NodeName.parse(NODE),
        act,
        set: formatSetId(NODE, seq),
        plan: sha256(Buffer.of(seq)),
        at: toInstant(clock.now()),
        user: 'ann',
        by: 'ann',
        databases: [{ component: 'participant', database: 'participant', keptAs: null }],
      }),
    /** Decides as `serve` does in a second vault. */
    prepareSecond: ({ longestSetAgeHours: maxSetAgeHours, ...policy }: CopyRetention) => {
      const vaults = { ...signing, vault: second, janitor: second, firstVault: first };
      const request = {
        ...vaults,
        ...policy,
        node: NODE,
        publicKeys: [keys.publicKey],
        now: clock.now(),
        isOwnPolicy: false,
        maxSetAgeHours,
        maxGapHours: () => 720,
      };
      return prepareNodePass(request, { ...vaults, record: (results) => record(...results) }, { trigger: 'schedule' });
    },
    async backUp(
      times: readonly string[],
      { isCopied = true, ...options }: BackupOptions & { isCopied?: boolean } = {},
    ) {
      for (const time of times) {
        setTime(time);
        dumps.push(await backUpParticipant(first, keys, clock.now(), dumps.length + 1, options));
        if (isCopied) await copy();
      }
    },
    retain: (policy: RetainPolicy, vault = first) => {
      const own = { vault, janitor: vault, signer: keys.signer, snapshots: none, lookupProtocol: getProtocol };
      return retainNode({ node: NodeName.parse(NODE) }, { ...ports, ...own, policy: { scheduled: [NODE], ...policy } });
    },
    prune: (policy: CopyRetention) =>
      pruneCopies(
        {},
        { ...ports, vault: second, janitor: second, copies: none, policy, fetchChosenAt: async () => new Date(0) },
      ),
    listStored: (vault: CountingVault) => dumps.flatMap((key, index) => (vault.objects.has(key) ? index + 1 : [])),
    dumps,
  };
}

export type Accounts = ReturnType<typeof createAccounts>;

/** Backs up and copies, and lets the first vault expire all but the newest backup. */
export async function fillSecondAccount(times: readonly string[], options?: BackupOptions): Promise<Accounts> {
  const accounts = createAccounts();
  await accounts.backUp(times, options);
  await accounts.retain(LAST);
  await accounts.copy();
  accounts.setTime('2027-01-01T23:00:00Z');
  return accounts;
}

/** The backups in a vault after a pass at the change, just before the end of its week, and just after it. */
export async function followWeek(
  { setTime, listStored }: Accounts,
  vault: CountingVault,
  pass: () => Promise<unknown>,
) {
  return Array.fromAsync(['2027-01-02T00:00:00Z', '2027-01-08T23:00:00Z', '2027-01-09T01:00:00Z'], async (time) => {
    setTime(time);
    await pass();
    return listStored(vault);
  });
}
