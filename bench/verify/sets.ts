import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { generateKeys, runToyBackup, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import type { BenchResult } from '../result.ts';
import { chooseSize } from '../support/size.ts';

const SETS = chooseSize(500, 3);
const LIMIT_SECONDS = 3;

/** `verify --quick` of 500 sets in a folder, against reading the same files and nothing else. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-sets-'));
  try {
    const fixture = { vault: new MemoryVault(), keys: generateKeys() };
    const files = [] as string[];
    for (let n = 0; n < SETS; n++) await runToyBackup(fixture, `slot-${n}`);
    for (const [key, body] of fixture.vault.objects) {
      const file = join(folder, key);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, body);
      files.push(file);
    }
    const read = measureSeconds(() => {
      for (const file of files) readFileSync(file);
    });
    const started = performance.now();
    const report = await verifyVault({
      vault: createFolderVault(folder),
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: () => toyProtocol,
      depth: 'structure',
    });
    const ours = (performance.now() - started) / 1000;
    if (report.status !== 'proven' || report.sets.length !== SETS) throw new Error(`${report.status}, not proven`);
    return {
      name: 'verify-sets',
      unit: 's',
      ours,
      peer: { name: `reading the same ${files.length} files`, value: read },
      ratio: ours / read,
      limit: { name: `${LIMIT_SECONDS} s for ${SETS} sets`, value: LIMIT_SECONDS },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function measureSeconds(work: () => void): number {
  const started = performance.now();
  work();
  return (performance.now() - started) / 1000;
}
