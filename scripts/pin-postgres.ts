import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MAJORS = [18, 17, 16, 15, 14];
/** Conda's names for the platforms that PostgreSQL is downloaded for. */
const PLATFORMS = ['linux-64', 'linux-aarch64'];
/** Dependencies of PostgreSQL's packages from which its programs load nothing, according to `ldd`. */
const UNUSED = ['_openmp_mutex', 'libedit', 'libgomp', 'libntlm', 'libxcrypt', 'libxml2', 'tzcode', 'zlib'];

const HEAD = `// Written by \`node scripts/pin-postgres.ts\`: the newest packages of conda-forge at that time.
// biome-ignore-all format: a package a line

import type { CondaPackage } from './download.ts';

export const CONDA_PACKAGES: readonly CondaPackage[] = [
`;

interface Link {
  readonly name: string;
  readonly subdir: string;
  readonly fn: string;
  readonly size: number;
  readonly sha256: string;
}

/** Returns the packages that micromamba would install. Empty if the channel lacks that version for the platform. */
function resolveCondaPackages(major: number, platform: string): readonly Link[] {
  const channel = ['--override-channels', '--channel=conda-forge', `--platform=${platform}`];
  const argv = ['create', '--dry-run', '--json', '--yes', `--prefix=${join(tmpdir(), 'nothing')}`, ...channel];
  // The oldest glibc that conda-forge builds for, and not this machine's.
  const env = { ...process.env, CONDA_OVERRIDE_GLIBC: '2.17' };
  const { error, stdout } = spawnSync('micromamba', [...argv, `postgresql=${major}`], { env, encoding: 'utf8' });
  if (error !== undefined) throw error;
  const links: readonly Link[] = JSON.parse(stdout).actions?.LINK ?? [];
  if (links.length === 0) console.error(`There is no PostgreSQL ${major} for ${platform}: it is left out.`);
  return links.filter(({ name }) => !UNUSED.includes(name));
}

const wanted = PLATFORMS.flatMap((platform) =>
  MAJORS.flatMap((major) =>
    resolveCondaPackages(major, platform).map((link) => ({ major, link, path: `${link.subdir}/${link.fn}` })),
  ),
);
const lines = [...Map.groupBy(wanted, ({ path }) => path)]
  .sort(([a], [b]) => a.localeCompare(b))
  .map(([path, uses]) => {
    const majors = [...new Set(uses.map(({ major }) => major))].join(', ');
    const { size, sha256 } = uses[0]?.link ?? {};
    return `  { path: '${path}', majors: [${majors}], bytes: ${size}, sha256: '${sha256}' },\n`;
  });
writeFileSync(new URL('../src/io/postgres/packages/pinned.ts', import.meta.url), `${HEAD}${lines.join('')}];\n`);
