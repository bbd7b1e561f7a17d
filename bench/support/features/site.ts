import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { delimiter, join } from 'node:path';
import type { BucketAddress } from '#aws/open.ts';
import type { StoredObject } from '#core/vault.ts';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import type { startBucketServer } from '../bucket-server.ts';
import { describeChainNode, writeConfig } from '../sites.ts';
import { writeArchive } from './archive.ts';
import { generateVault, getDatabaseAddress, KEPT, ROLES, readCachedVault, type VaultKind } from './vaults.ts';

export interface Bench {
  readonly root: string;
  readonly cache: string;
  readonly s3: Awaited<ReturnType<typeof startBucketServer>>;
}

/** A vault in a bucket, with the servers that its config names. */
export interface Site extends AsyncDisposable {
  readonly bench: Bench;
  readonly address: BucketAddress;
  readonly env: Readonly<Record<string, string>>;
  /** Undoes all changes of the vault, and returns a new folder with its config. */
  reset(): string;
}

/** A lease is written at the time of its slot. The console counts each day's runs by that date. */
class VaultWithDatedLeases extends CountingVault {
  override async stat(key: string): Promise<StoredObject | undefined> {
    const object = await super.stat(key);
    const [, slot] = /^leases\/[^/]+\/(\d{4}-[^/]+Z)\/\d+\.json$/.exec(key) ?? [];
    return object === undefined || slot === undefined ? object : { ...object, modifiedAt: new Date(slot) };
  }
}

export async function openSite(bench: Bench, kind: VaultKind, size: number): Promise<Site> {
  const { root, cache, s3 } = bench;
  const bucket = `${kind}-${size}`;
  const address = { bucket, region: 'us-east-1', endpoint: s3.endpoint, pathStyle: true };
  await using servers = new AsyncDisposableStack();

  // It hangs up at once, so the nodes' databases are unreachable.
  const database = servers.use(createServer((socket) => socket.destroy()));
  const cached = readCachedVault(cache, kind, size);
  await once(database.listen(cached?.databasePort ?? 0, '127.0.0.1'), 'listening');
  const { port } = database.address() as AddressInfo;
  const {
    objects,
    privateKey,
    timeZone,
    nodes: names,
    blocks,
  } = cached ?? (await generateVault(cache, kind, size, port));

  const programs = join(root, `${bucket}-programs`);
  const logged = kind === 'log' ? await startArchivingServer(servers, programs, size) : undefined;
  const nodes: object[] = names.map((name) => {
    const describe = (role: string) =>
      logged?.(role) ?? { url: `postgres://node@${getDatabaseAddress(port, name, role)}` };
    const components = Object.fromEntries(ROLES.map((role) => [role, { role, postgres: describe(role) }]));
    return { name, protocol: 'canton', every: '4 hours', components };
  });
  if (kind === 'chain')
    nodes.push(describeChainNode(servers.use(await startFakeEthereumNode({ blocks, finalized: size })).url));

  const retention = kind === 'pruned' ? { keepLast: KEPT } : undefined;
  const vault = new VaultWithDatedLeases();
  s3.buckets.set(bucket, vault);
  const running = servers.move();
  return {
    bench,
    address,
    env: { PATH: `${programs}${delimiter}${process.env['PATH']}` },
    reset() {
      for (const key of [...vault.objects.keys()]) if (!objects.has(key)) void vault.remove(key);
      for (const [key, body] of objects) if (!vault.objects.has(key)) vault.overwrite(key, body);

      const cwd = writeConfig(mkdtempSync(join(root, bucket)), { timeZone, nodes, retention, vault: { s3: address } });
      writeFileSync(join(cwd, 'key.pem'), privateKey);
      return cwd;
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

/** `status` reads the archive only of a server that answers. Resolves to the config of a database, by its name. */
async function startArchivingServer(servers: AsyncDisposableStack, programs: string, segments: number) {
  const settings = { wal_level: 'replica', archive_mode: 'on', archive_command: 'true' };
  const server = servers.adopt(await startThrowawayPostgres({ settings }), (each) => each.stop());
  const query = (sql: string) => execFileSync(join(server.tools, 'psql'), ['-XAtqc', sql, server.url('postgres')]);

  for (const role of ROLES) query(`CREATE DATABASE ${role}`);
  writeArchive(programs, segments, Number.parseInt(query('SHOW server_version').toString(), 10));

  const url = new URL(server.url('postgres'));
  const password = { file: join(programs, 'password') };
  writeFileSync(password.file, decodeURIComponent(url.password), { mode: 0o600 });
  url.password = '';
  const pgbackrest = { stanza: 'main', data: join(programs, 'data') };
  return (database: string) => ({ url: new URL(`/${database}${url.search}`, url).href, password, pgbackrest });
}
