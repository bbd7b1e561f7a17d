import { execFileSync } from 'node:child_process';
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import type { BenchResult } from './result.ts';
import { fillCantonDatabase, writeParticipantConfig } from './support/canton-database.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { runCli } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

/** To use another size: GIGABYTES=0.2 ROUNDS=1 npm run bench -- evidence. */
const GIGABYTES = Number(process.env['GIGABYTES'] ?? chooseSize(1, 0.002));
const ROUNDS = Number(process.env['ROUNDS'] ?? chooseSize(3, 1));
const MAX_READ_BACK_RATIO = 1.15;
const MAX_TEST_RATIO = 1.1;

const CONFIGS = {
  plain: { readBack: { perDay: '0 GB' } },
  read: {},
  tested: { restoreTests: { every: '7 days' } },
};

/** Times `serve --once` on a Canton participant: without evidence, with the read-back, and with a restore test too. */
export async function run(): Promise<BenchResult> {
  const server = await startThrowawayPostgres({ settings: { max_wal_size: '4GB', shared_buffers: '256MB' } });
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    execFileSync(join(server.tools, 'psql'), ['-Xq', '-c', 'CREATE DATABASE participant', server.url('postgres')]);
    const url = server.url('participant');
    fillCantonDatabase(server.tools, url, GIGABYTES);
    execFileSync(join(server.tools, 'psql'), ['-Xq', '-c', 'VACUUM', '-c', 'CHECKPOINT', url]);
    const drills: number[] = [];
    const seconds = await measureInterleaved(ROUNDS, ['plain', 'read', 'tested'], async (kind) => {
      const cwd = mkdtempSync(join(root, kind));
      await writeParticipantConfig(cwd, url, CONFIGS[kind]);
      const taken = await measureSeconds(() => runCli(cwd, ['serve', '--once']));
      if (kind === 'tested' && globSync('vault/drills/*/*.json', { cwd }).length === 0) throw new Error('no test ran');
      if (kind === 'plain')
        drills.push(await measureSeconds(() => runCli(cwd, ['drill', '--identity', 'identity.txt'])));
      rmSync(cwd, { recursive: true });
      return taken;
    });
    const [plain = 0, read = 0, tested = 0, drill = 0] = [...Object.values(seconds), drills].map(computeMedian);
    console.error(
      `with a restore test: ${tested.toFixed(1)} s, the backup plus ${((tested - plain) / drill).toFixed(2)} times ` +
        `\`restore test\` (${drill.toFixed(1)} s; limit: ${MAX_TEST_RATIO})`,
    );
    return {
      name: 'evidence',
      unit: 's',
      ours: read,
      ratio: read / plain,
      peer: { name: 'the backup without its read-back', value: plain },
      limit: { name: `${MAX_READ_BACK_RATIO} times that`, value: MAX_READ_BACK_RATIO * plain },
    };
  } finally {
    await server.stop();
    rmSync(root, { recursive: true, force: true });
  }
}
