import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { findEmulatorBin } from '#scripts/emulator/emulator.ts';
import { findVersitygw } from '#test/support/emulators/versitygw.ts';

/** A program is missing, or a setting is wrong. Only the message is printed, and it says what to do. */
export class CannotRun extends Error {}

export const POSTGRES_REMEDY = 'run `node dist/ledgerhold.js postgres install 18`';

const CACHE = process.env['LEDGERHOLD_CACHE'] ?? join(homedir(), '.cache/ledgerhold');

export const BESU = process.env['LEDGERHOLD_BESU'];
export const GETH = process.env['LEDGERHOLD_GETH'] ?? join(CACHE, 'bin/geth-1.17.8');

/** Whether there is a program with this path, or with this name on the PATH. */
export function hasProgram(program: string): boolean {
  if (program.includes('/')) return existsSync(program);
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => existsSync(join(folder, program)));
}

interface Requirement {
  readonly name: string;
  readonly remedy: string;
  isMet(): boolean | Promise<boolean>;
}

const describePackage = (name: string, debian = name, homebrew = debian): Requirement => ({
  name,
  remedy: `run \`apt-get install ${debian}\` or \`brew install ${homebrew}\``,
  isMet: () => hasProgram(name),
});

const age = describePackage('age');
const zstd = describePackage('zstd');
const besu: Requirement = {
  name: 'Besu',
  remedy: 'unpack a release from https://github.com/hyperledger/besu/releases, and set LEDGERHOLD_BESU to its bin/besu',
  isMet: () => BESU !== undefined && hasProgram(BESU),
};
const chromium: Requirement = {
  name: 'Chromium',
  remedy: 'run `apt-get install chromium`, or put it on the PATH as `chromium`',
  isMet: () => ['chromium', 'chromium-browser'].some(hasProgram),
};
const geth: Requirement = {
  name: 'geth',
  remedy: 'run `sh scripts/install-geth.sh`, which needs Go, or set LEDGERHOLD_GETH to its path',
  isMet: () => hasProgram(GETH),
};
const ministack: Requirement = {
  name: 'MiniStack',
  remedy: 'run `sh scripts/install-emulators.sh`, which needs Python 3',
  isMet: () => findEmulatorBin('ministack') !== undefined,
};
const minio: Requirement = {
  name: 'MinIO',
  remedy: 'run `sh scripts/install-conda-servers.sh`, which needs micromamba',
  // That module loads two SDKs, which other benchmarks should not have in memory.
  isMet: async () => (await import('#test/support/emulators/stores.ts')).isInstalled('MinIO'),
};
const versitygw: Requirement = {
  name: 'versitygw',
  remedy: 'run `sh scripts/install-versitygw.sh`, which needs Go',
  isMet: () => findVersitygw() !== undefined,
};

/** By benchmark. PostgreSQL's server is not listed, because Ledgerhold's own error says how to install it. */
const REQUIREMENTS: Readonly<Record<string, readonly Requirement[]>> = {
  'aws-recovery': [ministack],
  'besu-import': [besu],
  'chain-recovery': [BESU === undefined ? geth : besu],
  'chain-unpack': [zstd],
  console: [chromium],
  dump: [age, describePackage('openssl')],
  far: [minio, describePackage('rclone'), age, zstd],
  'lightning-memory': [versitygw],
  'lightning-vault': [versitygw],
  locks: [minio],
  'multichain-state': [zstd],
  pgbackrest: [describePackage('pgbackrest'), describePackage('psql', 'postgresql-client', 'postgresql')],
  restore: [age, zstd],
  'verify-bytes': [describePackage('sha256sum', 'coreutils')],
  versions: [minio],
};

/** One line for each program that a benchmark lacks, which says how to get it. */
export async function listMissingPrograms(benchmark: string): Promise<string[]> {
  const lines: string[] = [];
  for (const requirement of REQUIREMENTS[benchmark] ?? []) {
    if (!(await requirement.isMet())) lines.push(`${requirement.name} is missing: ${requirement.remedy}`);
  }
  return lines;
}
