import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { NETWORK } from '#test/support/growth/long-histories.ts';
import { createPruningNode, DAY_MS } from '#test/support/history/node.ts';
import { planRetention } from '#vault/retention/retain.ts';
import type { BenchResult } from './result.ts';
import { keys, runCli, writeFolderSite } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const DAYS = chooseSize(7 * 365, 16);
const BACKUPS_A_DAY = chooseSize(6, 1);
const WINDOW_DAYS = 7;
const DAYS_BETWEEN_PASSES = 200;
const MAX_RATIO = 1.1;
const MAX_SECONDS = 2;

const POLICY = { keepLast: 1, history: 'forever' } as const;

/** Counts the backups that `history` keeps of a node that prunes daily, against the fewest that have all offsets. */
export async function run(): Promise<BenchResult> {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys, Date.now() - DAYS * DAY_MS);
  const count = DAYS * BACKUPS_A_DAY;
  // Each backup has one more offset.
  const getBound = (end: number) => Math.max(0, (Math.floor(end / BACKUPS_A_DAY) - WINDOW_DAYS) * BACKUPS_A_DAY);
  for (let end = 1; end <= count; end += 1) {
    node.time.ms += DAY_MS / BACKUPS_A_DAY;
    await node.backUp({ bound: getBound(end), end });
    if (end % (DAYS_BETWEEN_PASSES * BACKUPS_A_DAY) === 0) await node.prune(POLICY);
  }
  const { kept } = await node.prune(POLICY);
  let fewest = 0;
  for (let missing = count; missing > 0; missing = getBound(missing)) fewest += 1;

  const request = { vault, network: NETWORK, node: 'bank', timeZone: 'UTC', publicKeys: [keys.publicKey] };
  for (const keep of [{ keepLast: kept.length }, POLICY]) {
    const requests = await vault.count(() => planRetention({ ...request, keep, now: new Date() }));
    console.log(`retention ${JSON.stringify(keep)}: ${(requests / kept.length).toFixed(2)} requests a kept backup`);
  }
  await printCommandTime(vault);
  return {
    name: 'history',
    unit: 'backups',
    ours: kept.length,
    peer: { name: 'the fewest with all offsets', value: fewest },
    ratio: kept.length / fewest,
    limit: { name: `${MAX_RATIO} times that`, value: MAX_RATIO * fewest },
  };
}

async function printCommandTime(vault: CountingVault): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'ledgerhold-history-'));
  try {
    const components = { participant: { postgres: { url: 'postgres://node@127.0.0.1:1/participant' } } };
    const config = { nodes: [{ name: 'bank', protocol: 'canton', components }], retention: POLICY };
    const cwd = writeFolderSite(root, vault, config);
    // Writes the summary of this copy of the vault.
    await runCli(cwd, ['prune']);
    const began = performance.now();
    await runCli(cwd, ['history', '--node', 'bank']);
    console.log(`history in a folder: ${((performance.now() - began) / 1000).toFixed(2)} s; limit ${MAX_SECONDS} s`);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
