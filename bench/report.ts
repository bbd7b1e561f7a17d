import { verifyVault } from '../src/vault/verify/verify.ts';
import { createReportFixture, HOUR, START } from '../test/support/reports/fixture.ts';
import { toyProtocol } from '../test/support/sets/toy-sets.ts';
import type { BenchResult } from './result.ts';
import { measureSeconds } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

/** A quarter, with a backup every four hours. */
const BACKUPS = chooseSize(92, 1) * 6;

/** Measures a quarter's report against verifying the documents of one of its two vaults. Both are in memory. */
export async function run(): Promise<BenchResult> {
  const fixture = await createReportFixture();
  await fixture.backUp(Array.from({ length: BACKUPS }, (_, n) => 4 * n));
  await fixture.copy();
  const { vault, keys } = fixture;
  const to = START + BACKUPS * 4 * HOUR;
  const peer = await measureSeconds(() =>
    verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'structure' }),
  );
  const ours = await measureSeconds(() => fixture.report({ period: { from: START, to }, now: new Date(to) }));
  return {
    name: 'report',
    unit: 's',
    ours,
    peer: { name: 'verify --all --quick', value: peer },
    ratio: ours / peer,
    limit: { name: '3 × verify --all --quick', value: 3 * peer },
  };
}
