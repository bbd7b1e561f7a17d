import { link, mkdir, open, readFile, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import pLimit from 'p-limit';
import { enlargeDiskThreadPool } from '#io/threads/disk-threads.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { MemberFolders, SHARED } from './member-folders.ts';
import { measureSeconds } from './rounds.ts';

/** High enough to keep the disk busy. */
const OBJECT_CONCURRENCY = 8;

/** Runs one measurement in its own process, like the peer. Arguments: `ours` or `limit`, vault, folder, members. */
const [kind, source = '', sinks = '', ...names] = process.argv.slice(2);
enlargeDiskThreadPool(process.env);
const vault = createFolderVault(source);
const keys = (await Array.fromAsync(vault.list(''))).map(({ key }) => key).filter((key) => SHARED.test(key));
const members = new MemberFolders(vault, sinks, names);
if (kind === 'ours') await members.join();
const before = process.cpuUsage();
const taken = await measureSeconds(() => (kind === 'ours' ? deliverToMembers() : readOnceWriteAll()));
const { user, system } = process.cpuUsage(before);
console.log(JSON.stringify({ taken, processors: (user + system) / 1_000_000 }));

async function deliverToMembers(): Promise<void> {
  const ends = await members.deliver();
  // A member may get extra objects: the first receipt adds its signer's key to the vault while others still run.
  if (ends.some(({ outcome, objects }) => outcome !== 'whole' || objects < keys.length)) {
    throw new Error(`not everything was delivered: ${JSON.stringify(ends)}`);
  }
}

/**
 * Does the minimum work of any delivery: reads each object once, and for each member writes a temporary file, syncs it,
 * links it to its final name and syncs the folder. Does no hashing, lookups or record keeping.
 */
async function readOnceWriteAll(): Promise<void> {
  const limit = pLimit(OBJECT_CONCURRENCY);
  await Promise.all(
    keys.map((key) =>
      limit(async () => {
        const bytes = await readFile(join(source, key));
        await Promise.all(names.map((name) => writeDurably(join(sinks, name, key), bytes)));
      }),
    ),
  );
}

async function writeDurably(path: string, bytes: Buffer): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const file = await open(`${path}.new`, 'wx');
  await file.writeFile(bytes);
  await file.sync();
  await file.close();
  await link(`${path}.new`, path);
  await unlink(`${path}.new`);
  const folder = await open(dirname(path));
  await folder.sync();
  await folder.close();
}
