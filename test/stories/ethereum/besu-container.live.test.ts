import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { CAN_RUN_CONTAINERS, ComposeMachine } from '../../support/chain/compose-node.ts';

// Real Besu behind the stand-in for Docker, laid out like a validator of Consensys's quorum-dev-quickstart: a shell as the
// entrypoint, a config file with the container's paths, and no volume for its data.

const BESU = process.env['LEDGERHOLD_BESU'];
const IMAGE = 'hyperledger/besu:latest';

const CONFIG = {
  'genesis-file': '/config/genesis.json',
  'node-private-key-file': '/opt/besu/keys/nodekey',
  'data-path': '/opt/besu/data',
  'host-allowlist': ['*'],
  'min-gas-price': 0,
  ...Object.fromEntries(
    ['rpc-http', 'rpc-ws', 'graphql-http', 'metrics'].flatMap((name) => [
      [`${name}-enabled`, true],
      [`${name}-host`, '0.0.0.0'],
    ]),
  ),
  'permissions-nodes-config-file-enabled': true,
  'permissions-nodes-config-file': '/config/permissions_config.toml',
  'static-nodes-file': '/config/static-nodes.json',
  'discovery-enabled': false,
};

const CONFIG_TEXT = Object.entries(CONFIG)
  .map(([key, value]) => `${key}=${JSON.stringify(value)}\n`)
  .join('');

const SCRIPT = `cp "/config/QBFTgenesis.json" /config/genesis.json

/opt/besu/bin/besu \\
--config-file=/config/config.toml \\
--p2p-host=$$(echo 127.0.0.1) \\
--rpc-http-api=WEB3,ETH,NET,DEBUG,ADMIN,PERM,QBFT ;`;

const SERVICE = { image: IMAGE, entrypoint: ['/bin/bash', '-c', SCRIPT], environment: { BESU_LOGGING_FORMAT: 'ECS' } };
const VOLUMES = { '/config': 'config/besu', '/opt/besu/keys': 'config/nodes/validator' };
const WITH_DATA = { ...VOLUMES, '/opt/besu/data': 'validator-data' };

async function createMachine(besu: string): Promise<ComposeMachine> {
  const [port = 0] = await reserveFreePorts(1);
  const home = dirname(dirname(realpathSync(besu)));
  const image = {
    entrypoint: ['besu'],
    user: '0',
    workingDir: '/opt/besu',
    environment: { PATH: '/opt/besu/bin:/usr/bin:/bin', BESU_RPC_HTTP_HOST: '0.0.0.0', BESU_PID_PATH: '/tmp/pid' },
    files: Object.fromEntries(globSync('*', { cwd: home }).map((name) => [`/opt/besu/${name}`, `${home}/${name}`])),
  };
  const machine = new ComposeMachine({ [IMAGE]: image }, port);

  const genesis = {
    config: { chainId: 1337, berlinBlock: 0, qbft: { blockperiodseconds: 1, requesttimeoutseconds: 4 } },
    gasLimit: '0x47b760',
    difficulty: '0x1',
    mixHash: `0x${Buffer.from('ctical byzantine fault tolerance').toString('hex')}`,
    alloc: {},
  };
  machine.write('network.json', JSON.stringify({ genesis, blockchain: { nodes: { generate: true, count: 1 } } }));
  const generate = ['operator', 'generate-blockchain-config', '--config-file=network.json', '--to=made'];
  execFileSync(besu, generate, { cwd: machine.folder });

  machine.write('config/besu/config.toml', CONFIG_TEXT);
  machine.write('config/besu/permissions_config.toml', 'nodes-allowlist=[]\n');
  machine.write('config/besu/static-nodes.json', '[]');
  renameSync(machine.at('made/genesis.json'), machine.at('config/besu/QBFTgenesis.json'));
  const [key = ''] = globSync(machine.at('made/keys/*/key.priv'));
  machine.write('config/nodes/validator/nodekey', readFileSync(key, 'utf8'));
  return machine;
}

const run = BESU !== undefined && CAN_RUN_CONTAINERS ? test : test.skip;

run('a Besu validator under Compose is recovered, but never onto a new chain', async () => {
  await using machine = await createMachine(BESU ?? '');
  machine.defineService(SERVICE, VOLUMES);
  await machine.compose('up');
  await machine.waitForBlock(12);

  const init = await machine.run('init', machine.url);
  expect(init).toMatchObject({ exit: 0 });
  expect(init.stdout + init.stderr).toContain(`${machine.at('validator-data')}:/opt/besu/data`);
  expect(parse(readFileSync(machine.at('ledgerhold.yaml'), 'utf8')).nodes[0].restore).toMatchObject({
    genesis: './genesis.json',
    args: ['--config-file=/config/config.toml'],
    keyFile: machine.at('config/nodes/validator/nodekey'),
  });

  machine.changeRestore(['files'], ['config/besu/config.toml']);
  expect(await machine.run('backup')).toMatchObject({ exit: 0 });
  expect((await machine.run('doctor')).stdout).toContain(`no backup has: ${machine.at('config/besu')}`);
  const { hash } = (await machine.ask('eth_getBlockByNumber', '0xa', false)) as { hash: string };

  await machine.compose('stop');
  expect((await machine.run('restore', 'test')).json()).toMatchObject({ outcome: 'passed' });
  for (const path of ['config/nodes', 'config/besu/config.toml', 'config/besu/permissions_config.toml'])
    rmSync(machine.at(path), { recursive: true });

  expect((await machine.recover('--dry-run')).json()).toMatchObject({ error: { name: 'DatadirNotMounted' } });
  machine.defineService(SERVICE, WITH_DATA);
  const dryRun = await machine.recover('--dry-run');
  expect(dryRun).toMatchObject({ exit: 0 });
  expect(dryRun.stdout + dryRun.stderr).toContain('permissions_config.toml');

  // The import does not need the permissions file.
  const planned = await machine.run('restore', 'plan', '--out', 'plan.json');
  expect(planned).toMatchObject({ exit: 0 });
  machine.write('config/besu/config.toml', CONFIG_TEXT);
  expect(await machine.run('restore', 'apply', 'plan.json', '--to', 'by-hand')).toMatchObject({ exit: 0 });
  machine.write('config/besu/permissions_config.toml', 'nodes-allowlist=[]\n');

  // No reading of the compose file shows where this entrypoint lets Besu keep its data.
  const hidden = {
    ...SERVICE,
    entrypoint: ['/bin/bash', '-c', SCRIPT.replace(' ;', ' $$(echo --data-path=/tmp/data)')],
  };
  machine.defineService(hidden, WITH_DATA);
  expect((await machine.recover()).json()).toMatchObject({
    error: { name: 'ConditionFailed', message: expect.stringContaining('differs from the backup') },
  });
  expect(await machine.ask('eth_blockNumber')).toBeUndefined();

  machine.defineService(SERVICE, WITH_DATA);
  expect(await machine.recover()).toMatchObject({ exit: 0 });
  expect(await machine.ask('eth_getBlockByNumber', '0xa', false)).toMatchObject({ hash });
});
