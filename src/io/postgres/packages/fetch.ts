import { access, mkdir, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { zstdDecompress } from 'node:zlib';
import { defineError } from '../../../core/errors.ts';
import { compressedReader } from '../../compression/decompress.ts';
import { zstdFrames } from '../../compression/zstd-frames.ts';
import { sha256 } from '../../digest.ts';
import { startProgram } from '../program.ts';
import { cacheFolder } from './cache.ts';
import { type CondaPackage, download, type FetchOptions, PostgresNotFetched } from './download.ts';
import { CONDA_PACKAGES } from './pinned.ts';

/** No package is known for that version, or for this kind of machine. */
export const NoPostgresPackage = defineError('NoPostgresPackage', 'usage');

/** The channel gives another file than the one that this version of ledgerhold knows. */
export const PostgresPackageChanged = defineError('PostgresPackageChanged', 'violation');

/** PostgreSQL's programs and server, with the libraries that they load. */
export interface Offer {
  /** Such as `16.14`. */
  readonly version: string;
  readonly packages: readonly CondaPackage[];
}

/** What conda calls the machines that it has packages for. */
const PLATFORMS: Readonly<Record<string, string>> = { 'linux x64': 'linux-64', 'linux arm64': 'linux-aarch64' };

/** What there is of a major version for this machine. Throws `NoPostgresPackage`. */
export function offerOf(major: number): Offer {
  const machine = `${process.platform} ${process.arch}`;
  const packages = CONDA_PACKAGES.filter(
    ({ path, majors }) => majors.includes(major) && [PLATFORMS[machine], 'noarch'].includes(path.split('/')[0]),
  );
  const [version] = packages.flatMap(({ path }) => /\/postgresql-([\d.]+)/.exec(path)?.[1] ?? []);
  if (version !== undefined) return { version, packages };
  throw new NoPostgresPackage(
    `there is no package of PostgreSQL ${major} for ${machine}`,
    `Install PostgreSQL ${major} with the system's packages, such as Debian's postgresql-${major}.`,
  );
}

/** They must run here, or the packages are of no use. */
const MUST_RUN = ['pg_dump', 'psql', 'initdb', 'postgres'];

/**
 * Fetches a version into the cache: whole, or not at all. Resolves to its folder, and whether it was there before.
 * Rejects with `PostgresNotFetched`, `PostgresPackageChanged`, or the signal's reason.
 */
export async function fetchPostgres(
  { version, packages }: Offer,
  options: FetchOptions,
): Promise<{ folder: string; kept: boolean }> {
  const cache = cacheFolder(options.environment);
  const folder = join(cache, `server-${version}`);
  if (await exists(folder)) return { folder, kept: true };
  await mkdir(cache, { recursive: true });
  const work = await mkdtemp(join(cache, '.unfinished-'));
  try {
    const unpacked = join(work, 'unpacked');
    await mkdir(unpacked);
    for (const each of packages) {
      const tar = await filesIn(await checked(each, options));
      // Headers are for compilers.
      await run(['tar', '-x', '--no-same-owner', '--exclude=include', '-C', unpacked, '-f', '-'], options, tar);
    }
    await nameFolder(unpacked, folder);
    for (const program of MUST_RUN) await run([join(unpacked, 'bin', program), '--version'], options);
    // Whoever fetched the same meanwhile has the same.
    await rename(unpacked, folder).catch(async (error: unknown) => {
      if (!(await exists(folder))) throw error;
    });
    return { folder, kept: false };
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

const exists = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false,
  );

async function checked({ path, sha256: known }: CondaPackage, options: FetchOptions): Promise<Buffer> {
  const file = await download(path, options);
  if (sha256(file) === known) return file;
  throw new PostgresPackageChanged(
    `${path} is another file than the one that this version of ledgerhold knows: SHA-256 ${sha256(file)}`,
    'Find out which mirror or proxy gave it. Nothing of it was run or kept.',
  );
}

const ZSTD_FRAME = Buffer.from('28b52ffd', 'hex');

/** A `.conda` file is a zip that compresses nothing itself. Its `pkg-….tar.zst` is one frame, which tells where it ends. */
async function filesIn(file: Buffer): Promise<Buffer> {
  const rest = Readable.from([file.subarray(file.indexOf(ZSTD_FRAME, file.indexOf('pkg-')))]);
  const frames = zstdFrames(compressedReader(rest, 'zstd'));
  await frames.next();
  return promisify(zstdDecompress)(await buffer(frames.frame()));
}

/** Where a package was built: a name that is made as long as that of any other folder. */
const BUILT_IN = /\/home\/conda\/[\w/.-]*?_placehold[_acdehlop]*/g;

/**
 * Writes the folder in which `unpacked` will lie in place of the one that the packages were built in: the server looks there for
 * its time zones, and OpenSSL for its authorities. Strings keep their length, as when conda does it.
 */
async function nameFolder(unpacked: string, folder: string): Promise<void> {
  const name = Buffer.from(resolve(folder)).toString('latin1');
  for (const file of await readdir(unpacked, { recursive: true, withFileTypes: true })) {
    if (!file.isFile()) continue;
    const path = join(file.parentPath, file.name);
    const before = await readFile(path, 'latin1');
    const after = before.replace(/\/home\/conda\/[^\0]*/g, (text) =>
      text.replace(BUILT_IN, () => name).padEnd(text.length, '\0'),
    );
    if (after.length > before.length) throw new PostgresNotFetched(`the path ${folder} is too long`);
    if (after !== before) await writeFile(path, after, 'latin1');
  }
}

/** Runs a program to its end. */
async function run(words: readonly string[], { environment, signal }: FetchOptions, input?: Buffer): Promise<void> {
  signal.throwIfAborted();
  const program = startProgram({ words, environment });
  const giveUp = () => void program.stop();
  signal.addEventListener('abort', giveUp, { once: true });
  program.stdin.end(input);
  program.stdout.resume();
  const { status, said } = await program.ended;
  signal.removeEventListener('abort', giveUp);
  signal.throwIfAborted();
  if (status !== 0) throw new PostgresNotFetched(`${words.slice(0, 2).join(' ')} ended with status ${status}: ${said}`);
}
