import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ComponentName, NetworkName, NodeName } from '#core/names.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { initOrAssertVaultNetwork } from '#vault/logs/format.ts';
import { databaseCalls } from '../../fakes/snapshots/databases.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { type Handlers, holdStatus } from '../../fakes/snapshots/state.ts';
import { type CliResult, runCli } from '../cli/cli.ts';
import { useRealTime } from '../clock.ts';
import { buildToyRun, createToySteps, generateKeys } from '../sets/toy-sets.ts';
import { createSnapshotCaptures } from '../snapshots/sets.ts';

// The AWS SDK repeats a refused call if the date of the response is far from the system's clock.
useRealTime();

const NODES = { sync: ['mediator', 'sequencer'], bank: ['app', 'participant'] } as const;
export type RdsNode = keyof typeof NODES;

/** A synchronizer with a participant and its app, whose databases are in RDS: the sequencer's in Aurora. */
export interface RdsNetwork extends AsyncDisposable {
  readonly folder: string;
  readonly rds: FakeRds;
  /** The time of RDS, which a test may change. */
  readonly clock: { now: number };
  /** Takes a backup of snapshots at this time. */
  backup(node: RdsNode, at: number): Promise<void>;
  /** Runs the command line. `off`: milliseconds that its clock is ahead of RDS. */
  cli(args: readonly string[], off?: number): Promise<CliResult>;
}

/**
 * `url` gives each component's database on a real server, which stands in for every RDS instance of it. Without it,
 * positions cannot be read.
 */
export async function startRdsNetwork(url?: (component: string) => string): Promise<RdsNetwork> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-points-'));
  const clock = { now: Date.now() };
  const born = clock.now;
  const rds = createFakeRds({ now: () => new Date(clock.now), ...(url && { calls: createEndpointHandlers(url) }) });
  clock.now -= 48 * 3_600_000;
  for (const component of ['app', 'participant', 'mediator']) rds.addInstance(`db-${component}`);
  rds.addCluster('db-sequencer');
  clock.now = born;
  const server = await rds.serve();
  const keys = generateKeys();
  const vault = createFolderVault(join(folder, 'vault'));
  await initOrAssertVaultNetwork(vault, NetworkName.parse('acme'));
  const renderSource = (component: string): string => {
    const place = component === 'sequencer' ? 'rdsCluster: db-sequencer' : `rds: db-${component}`;
    return `${component}: { ${place}${url === undefined ? '' : `, positions: { url: { env: ${component.toUpperCase()} } }`} }`;
  };
  const nodes = Object.entries(NODES).map(
    ([name, components]) =>
      `  - { name: ${name}, protocol: canton, components: { ${components.map(renderSource).join(', ')} } }\n`,
  );
  await writeFile(join(folder, 'public-key.pem'), keys.publicKey);
  await writeFile(join(folder, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(
    join(folder, 'ledgerhold.yaml'),
    `network: acme\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./signing-key.pem }\nnodes:\n${nodes.join('')}`,
  );
  const before = { ...process.env };
  for (const component of Object.values(NODES).flat()) process.env[component.toUpperCase()] = url?.(component);
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_RDS: server.origin,
    AWS_REGION: 'eu-central-1',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
  });
  return {
    folder,
    rds,
    clock,
    backup: async (node, at) => {
      const now = () => new Date(at);
      const components = NODES[node].map((each) => ({ component: ComponentName.parse(each), role: each }));
      const about = { network: NetworkName.parse('acme'), node: NodeName.parse(node), protocol: 'canton', components };
      const run = buildToyRun(now().toISOString().replace(/\.\d+/, ''), about);
      const steps = createToySteps({ vault, keys, protocol: canton, now }, run);
      Object.assign(steps.ports, { captures: createSnapshotCaptures(vault, { sequencer: 'cluster' }, now) });
      await steps.claim();
      await steps.capture();
      await steps.seal();
    },
    cli: (args, off = 0) => runCli(args, { cwd: folder, now: () => new Date(Date.now() + clock.now - born + off) }),
    [Symbol.asyncDispose]: async () => {
      process.env = before;
      await server[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
    },
  };
}

/** Databases that answer at once, at the address of the server that stands for them. */
function createEndpointHandlers(url: (component: string) => string): Handlers {
  const getEndpoint = (id: string): { readonly Address: string; readonly Port: number } => {
    const { hostname, port } = new URL(url(id.split('-')[1] ?? ''));
    return { Address: hostname, Port: Number(port) };
  };
  return {
    DescribeDBInstances: (params, fixture) => {
      for (const [id, instance] of fixture.instances) {
        Object.assign(instance.shape, { Endpoint: getEndpoint(id) });
        instance.course = holdStatus('available');
      }
      return databaseCalls['DescribeDBInstances']?.(params, fixture) ?? {};
    },
    DescribeDBClusters: (params, fixture) => {
      for (const [id, cluster] of fixture.clusters) {
        const { Address: Endpoint, Port } = getEndpoint(id);
        Object.assign(cluster.shape, { Endpoint, Port });
        cluster.course = holdStatus('available');
      }
      return databaseCalls['DescribeDBClusters']?.(params, fixture) ?? {};
    },
  };
}
