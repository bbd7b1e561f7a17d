import { join } from 'node:path';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { listTimesUpTo, writeToyBackups } from '#test/support/growth/long-histories.ts';
import { measureSeconds } from '../rounds.ts';
import { getLastSlot, keys, runCli, writeConfig, writeFolderSite } from '../sites.ts';
import { chooseSize } from '../size.ts';
import { countRoundTrips } from './proxy.ts';
import type { Comparison, FarSite } from './site.ts';

const FILL_BACKUPS = chooseSize(50, 2);
const STATUS_NODES = chooseSize(12, 2);

/** Times `catch-up` of an empty bucket from another. Both are far away, and rclone too copies through this machine. */
export async function measureFill(site: FarSite): Promise<Comparison> {
  const { cwd, nodes, bucket, objects } = await createToyBucket(site, 'copy', 1, FILL_BACKUPS);
  writeConfig(cwd, { nodes, vault: (await site.createBucket('vault')).location });
  await site.createBucket('peer');

  const ours = await measureSeconds(() => runCli(cwd, ['catch-up', '--from', bucket.address]));
  const transfers = ['--transfers=16', '--checkers=16', '--fast-list'];
  const peer = await measureSeconds(() => site.runRclone('copy', 'far:copy', 'other:peer', ...transfers));

  // Fails unless all backups have arrived.
  await site.runRclone('check', '--one-way', '--exclude=leases/**', 'near:copy/sets', 'near:vault/sets');
  return { unit: `s for ${objects} objects`, ours, peer: { name: 'rclone with 16 transfers', value: peer } };
}

export async function measureStatus(site: FarSite): Promise<Comparison> {
  async function countForNodes(count: number): Promise<number> {
    const { cwd, nodes, bucket } = await createToyBucket(site, `nodes-${count}`, count, 2);
    writeConfig(cwd, { nodes, vault: bucket.location });

    return countRoundTrips(await site.record(() => runCli(cwd, ['status'])));
  }

  const peer = { name: 'one node', value: await countForNodes(1) };
  return { unit: `round trips for ${STATUS_NODES} nodes`, ours: await countForNodes(STATUS_NODES), peer };
}

/** A bucket with tiny backups of nodes whose databases are down. */
async function createToyBucket(site: FarSite, name: string, nodeCount: number, backups: number) {
  const [port] = await reserveFreePorts(1);
  const vault = new CountingVault();
  const nodes: object[] = [];

  for (let n = 1; n <= nodeCount; n += 1) {
    const node = `node-${n}`;
    const getSource = (role: string): string => `127.0.0.1:${port}/${node}-${role}`;
    await writeToyBackups({ vault, keys, node }, listTimesUpTo(getLastSlot(4), backups, 4), { getSource });

    const describe = (role: string) => ({ role, postgres: { url: `postgres://node@${getSource(role)}` } });
    const components = { app: describe('app'), participant: describe('participant') };
    nodes.push({ name: node, protocol: 'canton', every: '4 hours', components });
  }

  const cwd = writeFolderSite(join(site.cwd, name), vault, { nodes });
  return { cwd, nodes, bucket: await site.createBucket(name, join(cwd, 'vault')), objects: vault.objects.size };
}
