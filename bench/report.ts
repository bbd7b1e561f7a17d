import { verifyVault } from '../src/vault/verify/verify.ts';
import { createReportWorld, HOUR, START } from '../test/support/reports/world.ts';
import { toyProtocol } from '../test/support/sets/toy-sets.ts';
import type { BenchResult } from './result.ts';
import { measureSeconds } from './support/rounds.ts';

/** A quarter, with a backup every four hours. */
const BACKUPS = 92 * 6;

/** Measures a quarter's report against verifying the documents of one of its two vaults. Both are in memory. */
export async function run(): Promise<BenchResult> {
  const world = await createReportWorld();
  await world.backUp(Array.from({ length: BACKUPS }, (_, n) => 4 * n));
  await world.copy();
  const { vault, keys } = world;
  const to = START + BACKUPS * 4 * HOUR;
  const peer = await measureSeconds(() =>
    verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'structure' }),
  );
  const ours = await measureSeconds(() => world.report({ period: { from: START, to }, now: new Date(to) }));
  return {
    name: 'report',
    unit: 's',
    ours,
    peer: { name: 'verify --all --quick', value: peer },
    ratio: ours / peer,
    limit: { name: '3 × verify --all --quick', value: 3 * peer },
  };
}
