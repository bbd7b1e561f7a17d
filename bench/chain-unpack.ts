import { execFileSync } from 'node:child_process';
import { randomFillSync } from 'node:crypto';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { streamFolderAsTar } from '#io/compression/pack.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { unpackStateArchive } from '#ledgers/ethereum/restore/unpack-state.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import type { BenchResult } from './result.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const FILES = chooseSize(64, 1);
const FILE_BYTES = 8 * 1024 ** 2;

/** Unpacks a chain's stored state, and checks its digest, against `zstd -d | tar -x`, which checks none. */
export async function run(): Promise<BenchResult> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    const folder = join(cwd, 'data');
    await writeTables(folder);
    const vault = createFolderVault(join(cwd, 'vault'));
    const tar = streamFolderAsTar({ folder, toError: (_, why) => new Error(why) }, []);
    const options = { content: 'tar', compress: 'zstd', encryption: noEncryption, context: {} } as const;
    const archive = await storeArtifact(vault, 'state.tar.zst', tar, options);
    const unpack = {
      ours: () => unpackStateArchive({ environment: process.env }, vault, archive, folder),
      peer: () => execFileSync('sh', ['-c', 'zstd -dc vault/state.tar.zst | tar -x -C data'], { cwd }),
    };
    const seconds = await measureInterleaved(chooseSize(5, 1), ['ours', 'peer'], async (kind) => {
      await rm(folder, { recursive: true });
      await mkdir(folder);
      return measureSeconds(unpack[kind]);
    });
    console.error(`this process was ${Math.round(process.resourceUsage().maxRSS / 1024)} MB at most`);
    const ours = computeMedian(seconds.ours);
    const value = computeMedian(seconds.peer);
    const peer = { name: 'zstd -d | tar -x', value };
    return {
      name: 'chain-unpack',
      unit: 's',
      ours,
      peer,
      ratio: ours / value,
      limit: { name: '2 × that', value: 2 * value },
    };
  } finally {
    await rm(cwd, { recursive: true });
  }
}

/** Like a client's tables: half hashes and signatures, which do not compress. */
async function writeTables(folder: string): Promise<void> {
  const bytes = Buffer.alloc(FILE_BYTES);
  await mkdir(folder);
  for (let n = 0; n < FILES; n += 1) {
    randomFillSync(bytes);
    for (let at = 0; at < FILE_BYTES; at += 512) bytes.fill(0, at, at + 256);
    await writeFile(join(folder, `${n}.sst`), bytes);
  }
}
