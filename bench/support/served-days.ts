import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeName } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import { prepareServe } from '#features/serve/ports.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { loadTestContext } from '#test/support/context.ts';
import { NETWORK, runRetention, writeToyBackups } from '#test/support/growth/long-histories.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { startBucketServer } from './bucket-server.ts';
import { keys, writeConfig } from './sites.ts';

export interface Traffic {
  readonly requests: number;
  readonly bytes: number;
}

const START = Date.parse('2026-01-01T00:00:00Z');
const DAY_MS = 86_400_000;
const CHECK_MS = 300_000;
const KEPT = 7;
const ROLES = ['app', 'participant'];
const node = NodeName.parse('node-1');
/** Nothing listens there: the captures are toys. */
const getSource = (role: string): string => `postgres://127.0.0.1:1/${role}`;

/** The parts of `serve` on a bucket, in simulated time. Its node has two databases and a backup each day. */
export async function startServedDays() {
  const s3 = await startBucketServer();
  const vault = new CountingVault();
  s3.buckets.set('vault', vault);
  const credentials = { accessKeyId: { env: 'KEY' }, secretAccessKey: { env: 'KEY' } };
  const components = ROLES.map((role) => [role, { role, postgres: { url: getSource(role).replace('//', '//u@') } }]);
  const cwd = writeConfig(mkdtempSync(join(tmpdir(), 'ledgerhold-days-')), {
    timeZone: 'UTC',
    vault: { s3: { bucket: 'vault', region: 'us-east-1', endpoint: s3.endpoint, pathStyle: true, credentials } },
    retention: { keepLast: KEPT },
    nodes: [{ name: node, protocol: 'canton', every: '24h', components: Object.fromEntries(components) }],
  });
  let time = START;
  let day = 0;
  const clock = { now: () => new Date(time) };
  const ctx = await loadTestContext({ cwd, clock, env: { KEY: 'bench', STATE_DIRECTORY: cwd } });
  const { ports } = await prepareServe(ctx);
  const life = { vault, keys, node };
  const trust = new Map([[await keys.signer.fingerprint(), keys.publicKey]]);

  const startNextDay = () => {
    day += 1;
    time = START + day * DAY_MS;
  };
  const count = async (times: number, work: () => Promise<unknown>): Promise<Traffic> => {
    const { requests, bytes } = s3.counter;
    for (let n = 0; n < times; n += 1) await work();
    return { requests: (s3.counter.requests - requests) / times, bytes: (s3.counter.bytes - bytes) / times };
  };
  const check = () => {
    time += CHECK_MS;
    return ports.assess();
  };
  /** What the scheduler does for a slot: the run, retention and the read-back, with the checks after each half. */
  const runCycle = async () => {
    startNextDay();
    await ports.steps.isSealed(node, toSlot(clock.now()));
    await writeToyBackups({ ...life, vault: await ctx.openVault() }, [clock.now()], { getSource });
    await ports.steps.retain(node, ctx.signal);
    await ports.assess();
    await ports.gatherEvidence?.(node, ctx.signal);
    const { recovery } = await ports.assess();
    if (recovery[0]?.backup !== `${node}/${day}`) throw new Error(`day ${day}: ${JSON.stringify(recovery)}`);
  };
  /** Leaves the same records as a cycle, without HTTP. */
  const skipDay = async () => {
    startNextDay();
    await writeToyBackups(life, [clock.now()], { getSource });
    await runRetention(life, vault, KEPT, clock.now());
    const writer = { vault, network: NETWORK, trust, signer: keys.signer, clock, by: 'read-back' };
    const seqs = [day - 5, day].filter((seq) => seq > 0);
    for (const seq of seqs) await recordResults(writer, node, [{ kind: 'read', files: [], seq }]);
  };
  return {
    vault,
    check,
    /** The cycle of that day, and the mean of the idle checks in the hour after it. */
    async measureDay(wanted: number): Promise<{ readonly cycle: Traffic; readonly idle: Traffic }> {
      while (day < wanted - 2) await skipDay();
      if (day < wanted - 1) await runCycle();
      return { cycle: await count(1, runCycle), idle: await count(12, check) };
    },
    stop() {
      s3.stop();
      rmSync(cwd, { recursive: true, force: true });
    },
  };
}
