import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { loadConfig } from '#features/shared/config.ts';
import { createContext, type ProgressEvent } from '#features/shared/context.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../chain/geth.ts';
import { createTestContext } from '../context.ts';
import { type Counts, Traffic } from './counting-proxy.ts';
import * as ledgers from './ledgers.ts';
import { VirtualServe } from './virtual-serve.ts';

const MIDNIGHT = Date.parse('2026-11-22T00:00:00Z');
/** After the first backup, and the checks at the start. */
const WARM_UP_SECONDS = 600;

/**
 * Plays `hours` of health and then of an outage, and scales each to a day. They must be a whole number of the node's
 * intervals: backups, checks and retries then repeat.
 */
export async function measureDay(start: ledgers.StartLedger, hours: number) {
  await using temp = await createTempFolder();
  const cwd = temp.path;
  const stops: (() => unknown)[] = [];
  const followers: ((to: Date) => unknown)[] = [];
  const follow = async (to: Date) => void (await Promise.all(followers.map((advance) => advance(to))));
  await using _nodes = {
    [Symbol.asyncDispose]: async () => {
      for (const stop of stops.toReversed()) await stop();
    },
  };
  await using traffic = new Traffic();
  await using serve = new VirtualServe(MIDNIGHT - (WARM_UP_SECONDS + 100) * 1000);
  const { clock, signal, convertFileTime } = serve;

  const node = await start({
    cwd,
    traffic,
    now: clock.now,
    onEnd: (stop) => stops.push(stop),
    onTime: (each) => followers.push(each),
  });
  const encryption = { recipients: [(await generateAgeIdentity()).recipient] };
  const config = { network: 'lab', vault: { folder: 'vault' }, encryption, signing: { keyFile: 'key.pem' } };
  await generateSigningKeyFile(join(cwd, 'key.pem'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes: [{ name: 'node', ...node }] }));
  const events: ProgressEvent[] = [];
  const env = { ...process.env, ...ledgers.SECRETS };
  const base = { ...createTestContext({ cwd, env, clock, signal, events }), convertFileTime };
  await follow(clock.now());
  await serve.start(createContext(base, await loadConfig('ledgerhold.yaml', { cwd, env })));

  const play = async (seconds: number) => {
    await serve.pass(seconds, follow);
    const counts = Object.entries(traffic.take()).map(([name, count]) => [name, (count * 24) / hours]);
    return {
      counts: Object.fromEntries(counts) as Counts,
      log: events
        .splice(0)
        .map(({ message }) => message)
        .join('\n'),
    };
  };
  await play(WARM_UP_SECONDS);
  const healthy = await play(hours * 3600);
  traffic.goDown();
  return { healthy, outage: await play(hours * 3600) };
}
