import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import type { DatabaseReader, ProbedNode } from '#core/aws/probe.ts';
import { bundleSteps } from '#lib/bundler.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { openProbeInProcess, startProbedServer } from '#test/support/snapshots/probe.ts';
import type { BenchResult } from './result.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(7, 1);
/** A super validator's apps, participant, mediator and sequencer. */
const DATABASES = 4;

const deployed: ProbedNode = {
  network: 'acme',
  node: 'one',
  protocol: 'canton',
  databases: [{ component: 'participant', kind: 'instance', id: 'ledger', login: 'arn:login' }],
};

/**
 * Times what the probe adds to a backup: for each database a cold start of its bundle, and the backup's two questions
 * over TLS. The latency of the APIs of Lambda, RDS and Secrets Manager is not included.
 */
export async function run(): Promise<BenchResult> {
  const server = await startProbedServer();
  try {
    const { folder, caFile, port } = server;
    const url = server.url('postgres');
    await bundleSteps(['probe'], folder);
    const env = { AWS_REGION: 'eu-central-1', PROBED_NODE: JSON.stringify(deployed), RDS_CA_FILE: caFile };
    const startCold = () => void execFileSync(process.execPath, [join(folder, 'probe/index.mjs')], { env });
    const probe = openProbeInProcess({
      deployed,
      caFile,
      rds: {
        find: async () => ({ status: 'available', tags: {}, members: [], endpoint: { host: '127.0.0.1', port } }),
      },
      readSecret: async () => url,
      signToken: async () => '',
      http: () => () => Promise.reject(new Error('a backup does not ask the app')),
    });
    const ours = await measureSeconds(probe.openDatabase('participant', 'ledger'), startCold);
    const direct = await measureSeconds(createDirectReader({ url, sslRootCert: caFile }, getProtocol('canton'), {}));
    return {
      name: 'probe',
      unit: 's',
      ours,
      peer: { name: 'the same questions, asked directly', value: direct },
      ratio: ours / direct,
      limit: { name: '10 s a backup', value: 10 },
    };
  } finally {
    await server.stop();
  }
}

async function measureSeconds(reader: DatabaseReader, start?: () => void): Promise<number> {
  const seconds: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const began = performance.now();
    for (let database = 0; database < DATABASES; database++) {
      start?.();
      await Promise.all([reader.readPositions(), reader.readNotes()]);
    }
    seconds.push((performance.now() - began) / 1000);
  }
  return computeMedian(seconds);
}
