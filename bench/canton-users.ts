import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Artifact } from '#core/sets/receipts.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { captureUsers } from '#protocols/canton/canton-users/capture.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const PARTIES = chooseSize(10_000, 20);
const TARGET_SECONDS = 10;

/** Captures 10,000 parties, each with a user and its rights, from a mock of the API in another process. */
export async function run(): Promise<BenchResult> {
  const participant = fork(join(import.meta.dirname, 'support/ledger-api-child.ts'), [String(PARTIES)]);
  try {
    const [origin] = (await once(participant, 'message')) as [string];
    const began = performance.now();
    const cpu = process.cpuUsage();
    const bytes = await captureDocument(origin);
    const seconds = (performance.now() - began) / 1000;
    const { user, system } = process.cpuUsage(cpu);
    const perCall = await measureSecondsPerCall(origin);
    console.log(`${bytes} bytes, ${((user + system) / 1e6).toFixed(1)} s of one processor`);
    return {
      name: 'canton-users',
      unit: 'seconds',
      ours: seconds,
      ratio: seconds / TARGET_SECONDS,
      peer: { name: 'what a capture may take', value: TARGET_SECONDS },
      limit: { name: 'the same number of calls by fetch, one after the other', value: perCall * PARTIES },
    };
  } finally {
    participant.disconnect();
  }
}

/** Resolves to the size of the document. */
async function captureDocument(origin: string): Promise<number> {
  let size = 0;
  await captureUsers(
    { ledgerApi: origin, auth: undefined },
    {
      http: (urls, settings) => createGuardedHttp(createOriginAllowlist(urls), settings),
      secret: async () => '',
      now: () => new Date(),
      signal: new AbortController().signal,
      store: async ({ length }) => {
        size = length;
        return {} as Artifact;
      },
      readIdentity: async () => undefined,
      recordAbsence: async (why) => Promise.reject(why),
    },
  );
  return size;
}

async function measureSecondsPerCall(origin: string): Promise<number> {
  const calls = chooseSize(1000, 10);
  const began = performance.now();
  for (let n = 0; n < calls; n += 1) await (await fetch(`${origin}/v2/users/customer-${n}/rights`)).text();
  return (performance.now() - began) / 1000 / calls;
}
