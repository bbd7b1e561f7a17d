import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createS3ClientAndVaultOptions, openS3Vault } from '#aws/open.ts';
import { createS3Janitor } from '#aws/s3/vault.ts';
import { type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { CountingVault, KEYS_PER_PAGE } from '#test/fakes/counting-vault.ts';
import { listTimesUpTo, recordReads, runRetention, writeToyBackups } from '#test/support/growth/long-histories.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listKeptSeqs } from '#vault/sets/kept.ts';
import type { BenchResult } from './result.ts';
import { DELETED_PREFIX, startBucketServer, VERSIONED } from './support/bucket-server.ts';
import { measureCommand } from './support/measure-command.ts';
import { startServedChain } from './support/served-chain.ts';
import { startServedDays, type Traffic } from './support/served-days.ts';
import { getLastSlot, keys, runCli, writeConfig } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const SEVEN_YEARS_OF_BACKUPS = chooseSize(7 * 365 * 6, 40);
const VERSIONS = chooseSize(1_000_000, 3000);
const LAMBDA_MIB = 512;
const AUDIT_GOAL_MIB = 300;
/** The requests of an audit that depend neither on the keys nor on the kept backups of its one node. */
const AUDIT_CONSTANT = 25;
const MAX_RATIO = 1.5;

interface Bench {
  readonly root: string;
  readonly s3: Awaited<ReturnType<typeof startBucketServer>>;
  /** Of a server that hangs up at once: the nodes' databases are unreachable. */
  readonly databasePort: number;
}

/** Counts the S3 requests of `serve`, retention and the audit as a vault ages. `features` has those of the commands. */
export async function run(): Promise<BenchResult> {
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: 'bench', AWS_SECRET_ACCESS_KEY: 'bench' });
  const database = createServer((socket) => socket.destroy());
  await once(database.listen(0, '127.0.0.1'), 'listening');
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-growth-'));
  const bench = { root, s3: await startBucketServer(), databasePort: (database.address() as AddressInfo).port };
  try {
    await measureYear();
    const { young, old } = await measureSevenYears(bench);
    return {
      name: 'growth',
      unit: 'requests',
      ours: old,
      peer: { name: 'an idle check after one week', value: young },
      ratio: old / young,
      limit: { name: `${MAX_RATIO} times that`, value: MAX_RATIO * young },
    };
  } finally {
    bench.s3.stop();
    database.close();
    rmSync(root, { recursive: true, force: true });
  }
}

/** Prints the traffic of a running `serve`, and rejects if that of an idle check outgrows the first week's. */
async function measureYear(): Promise<void> {
  const site = await startServedDays();
  const format = ({ requests, bytes }: Traffic) => `${requests.toFixed(1)} requests, ${(bytes / 1000).toFixed(1)} kB`;
  const firsts = new Map<string, Traffic>();
  const assertFlat = (what: string, idle: Traffic) => {
    const first = firsts.get(what) ?? idle;
    firsts.set(what, first);
    if (Math.max(idle.requests / first.requests, idle.bytes / first.bytes) > MAX_RATIO)
      throw new Error(`an idle check of ${what} costs more than ${MAX_RATIO} times as much as in the first week`);
  };
  try {
    for (const day of [7, chooseSize(183, 8), chooseSize(365, 9)]) {
      const { idle, cycle } = await site.measureDay(day);
      console.log(`day ${day}: idle check ${format(idle)}; backup cycle ${format(cycle)}`);
      assertFlat('a node', idle);
      await using chain = await startServedChain(day);
      const ofChain = await chain.measureIdle(12);
      console.log(`day ${day}: idle check of a chain ${format(ofChain)}`);
      assertFlat('a chain', ofChain);
    }
  } finally {
    site.stop();
  }
}

/**
 * Compares a policy for years with one of days and weeks that keeps about as many backups. Rejects if its retention
 * needs more requests for each, or if its idle check costs more than in a vault of a week.
 */
async function measureSevenYears(bench: Bench): Promise<{ young: number; old: number }> {
  const long = { within: 2 * 86_400, daily: 14, weekly: 8, monthly: 12, yearly: 7 };
  const measure = async (name: string, written: CountingVault, nodes: object[], keep: RetentionPolicy) => {
    const vault = written.copy();
    await runRetention({ vault, keys, node: 'node-1' }, vault, keep, new Date());
    const retention = { ...keep, ...(keep.within && { within: `${keep.within} s` }) };
    const site = createSite(bench, name, vault, { nodes, retention });
    const idle = await site.countIdleTick();
    const life = { vault: openS3Vault(site.address), keys, node: 'node-1' };
    const janitor = createS3Janitor(createS3ClientAndVaultOptions(site.address));
    const pass = await site.count(() => runRetention(life, janitor, keep, new Date()));
    const kept = (await listKeptSeqs(vault, 'node-1')).length;
    console.log(`${name}: ${kept} kept; retention ${(pass / kept).toFixed(1)} requests for each; idle check ${idle}`);
    return { vault, kept, idle, perKept: pass / kept };
  };
  const week = new CountingVault();
  const years = new CountingVault();
  const nodes = [await buildNode(bench, week, chooseSize(42, 36))];
  await buildNode(bench, years, SEVEN_YEARS_OF_BACKUPS);
  const young = await measure('one-week', week, nodes, long);
  const old = await measure('seven-years', years, nodes, long);
  // The other rules keep about 22 backups that `weekly` does not.
  const weekly = Math.max(long.weekly, old.kept - 22);
  const released = await measure('days-and-weeks', years, nodes, { keepLast: 13, daily: 14, weekly });
  // The two differ by a backup or two, which share the requests that each pass makes anyway.
  if (old.perKept > 1.1 * released.perKept)
    throw new Error('a policy for years costs more requests for each kept backup');
  if (old.idle > MAX_RATIO * young.idle) throw new Error('an idle check costs more after seven years');
  await measureMove(bench, old.vault.copy(), { nodes, retention: { ...long, within: `${long.within} s` } });
  await measureAudit(bench, old, nodes, long);
  return { young: young.idle, old: old.idle };
}

/** Prints the memory of the first pass at a new address, and rejects if the retention Lambda would not have it. */
async function measureMove(bench: Bench, vault: CountingVault, config: object): Promise<void> {
  const { cwd } = createSite(bench, 'moved', vault, config);
  const { peakMegabytes } = await measureCommand(cwd, ['prune']);
  const mebibytes = (peakMegabytes * 1e6) / 2 ** 20;

  console.log(`first pass after a move of ${SEVEN_YEARS_OF_BACKUPS} backups: ${mebibytes.toFixed(0)} MiB`);
  if (mebibytes > LAMBDA_MIB) throw new Error(`the first pass after a move needs more than ${LAMBDA_MIB} MiB`);
}

/** Adds deleted objects to a vault of seven years. Prints its audit's memory, and rejects if it needs too many requests. */
async function measureAudit(
  bench: Bench,
  { vault, kept }: { readonly vault: CountingVault; readonly kept: number },
  nodes: readonly object[],
  keep: RetentionPolicy,
): Promise<void> {
  const deleted = Math.max(0, Math.floor((VERSIONS - vault.objects.size) / 2));
  for (let n = 0; n < deleted; n += 1) vault.overwrite(DELETED_PREFIX + String(n).padStart(80, '0'), new Uint8Array());
  const versions = vault.objects.size + deleted;
  const retention = { ...keep, within: `${keep.within} s` };
  const site = createSite(bench, `${VERSIONED}years`, vault, { nodes, retention });

  // The first retention at a new address must not count for the audit's memory.
  const audited = openS3Vault(site.address);
  await runRetention({ vault: audited, keys, node: 'node-1' }, vault, keep, new Date());

  // A copy has the record of its original's audit, so this one must be made due.
  for (const key of [...vault.objects.keys()]) if (key.startsWith('losses/')) await vault.remove(key);
  const { peakMegabytes } = await measureCommand(site.cwd, ['serve', '--once']);
  const mebibytes = (peakMegabytes * 1e6) / 2 ** 20;

  const trust = await resolveTrustedKeys(audited, [keys.publicKey]);
  const ports = { vault: audited, role: 'first', trust, clock: { now: () => new Date() } } as const;
  const requests = await site.count(() => recordAudit(ports, { signer: keys.signer, isForced: true }));
  const limit = Math.floor((2 * versions) / KEYS_PER_PAGE) + kept + AUDIT_CONSTANT;
  const memory = `${mebibytes.toFixed(0)} MiB (goal: ${AUDIT_GOAL_MIB})`;
  console.log(`audit of ${versions} versions: ${requests} requests, of ${limit} allowed; ${memory}`);
  if (requests > limit) throw new Error('an audit makes too many requests');
}

/** Backs up `node-1` every four hours, and resolves to its config. */
async function buildNode({ databasePort }: Bench, vault: CountingVault, backups: number): Promise<object> {
  const life = { vault, keys, node: 'node-1' };
  const getSource = (role: string) => `127.0.0.1:${databasePort}/${role}`;
  await writeToyBackups(life, listTimesUpTo(getLastSlot(4), backups, 4), { getSource });
  await recordReads(life, backups, (seq) => ({ seq }));

  const describe = (role: string) => [role, { role, postgres: { url: `postgres://node@${getSource(role)}` } }];
  const components = Object.fromEntries([describe('app'), describe('participant')]);
  return { name: life.node, protocol: 'canton', every: '4 hours', components };
}

/** A config, and its vault in a bucket. */
function createSite({ root, s3 }: Bench, bucket: string, vault: CountingVault, config: object) {
  s3.buckets.set(bucket, vault);
  const address = { bucket, region: 'us-east-1', endpoint: s3.endpoint, pathStyle: true };
  const cwd = writeConfig(join(root, bucket), { ...config, vault: { s3: address } });
  const count = async (work: () => Promise<unknown>): Promise<number> => {
    const before = s3.counter.requests;
    await work();
    return s3.counter.requests - before;
  };
  const countIdleTick = async () => {
    // The first tick tests the server, and writes the summary of this copy of the vault.
    for (let tick = 0; tick < 2; tick += 1) await runCli(cwd, ['serve', '--once']);
    const objects = vault.objects.size;
    const requests = await count(() => runCli(cwd, ['serve', '--once']));
    if (vault.objects.size !== objects) throw new Error('the tick was not idle: it wrote to the vault');
    return requests;
  };
  return { address, cwd, count, countIdleTick };
}
