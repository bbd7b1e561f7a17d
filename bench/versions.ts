import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { S3Settings } from '#stores/s3/kind.ts';
import { openStore } from '#stores/s3/open.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { startLockingServer } from '#test/support/emulators/locked-bucket.ts';
import { generateKeys, runToyBackup, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { viewVaultAsOf } from '#vault/access/as-of.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { BenchResult } from './result.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const SETS = chooseSize(60, 2);
const ROUNDS = chooseSize(3, 1);
const LIMIT = 1.2;

const sources = { path: String, readSecret: async ({ file = '' }) => (await readFile(file, 'utf8')).trim() };

/** `verify --all` on MinIO: by the versions of a bucket whose files were all deleted or overwritten, against an intact one. */
export async function run(): Promise<BenchResult> {
  const fixture = { vault: new MemoryVault(), keys: generateKeys() };
  for (let n = 0; n < SETS; n++) await runToyBackup(fixture, `slot-${n}`);
  const server = await startLockingServer();
  try {
    const fill = async (name: string): Promise<S3Settings> => {
      const bucket = await server.createBucket(name);
      const { vault } = openStore(bucket, sources);
      await mapConcurrent(fixture.vault.objects, ([key, body]) => vault.putOnce(key, body));
      return bucket;
    };
    const intact = await fill('intact');
    const attacked = await fill('attacked');
    await sleep(5);
    const asOf = new Date().toISOString();
    await server.hideAll('attacked', [...fixture.vault.objects.keys()]);
    const verify = async (vault: Vault) => {
      const options = { vault, publicKeys: [fixture.keys.publicKey], lookupProtocol: () => toyProtocol };
      const { status, sets } = await verifyVault({ ...options, depth: 'bytes' });
      if (status !== 'proven' || sets.length !== SETS) throw new Error(`${status}, not proven`);
    };
    const seconds = await measureInterleaved(ROUNDS, ['versions', 'current'], (kind) =>
      measureSeconds(() =>
        verify(
          kind === 'current'
            ? openStore(intact, sources).vault
            : viewVaultAsOf(openStore(attacked, sources).vault, asOf),
        ),
      ),
    );
    const ours = computeMedian(seconds.versions);
    const peer = computeMedian(seconds.current);
    return {
      name: 'versions',
      unit: 's',
      ours,
      peer: { name: `the same ${SETS} backups in an intact bucket`, value: peer },
      ratio: ours / peer,
      limit: { name: `${LIMIT} times that`, value: LIMIT * peer },
    };
  } finally {
    await server.stop();
  }
}
