import { createECDH, randomUUID } from 'node:crypto';
import { chownSync, existsSync, globSync, mkdirSync, readFileSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { buildCliqueGenesis } from '#test/support/chain/clique.ts';
import { CAN_RUN_CONTAINERS, ComposeMachine } from '#test/support/chain/compose-node.ts';
import { describeWithGeth, runGeth } from '#test/support/chain/geth.ts';
import { describeFolders } from '#test/support/restore/decoy.ts';

const IMAGE = 'ethereum/client-go:v1.13.15';
const OLDER_IMAGE = 'ethereum/client-go:v1.12.2';
const UID = 1500;
const VOLUMES = { '/config': 'config', '/keys': 'keys', '/data': 'data', '/data/keystore': 'keys/keystore' };

/** It starts as root, builds the options in branches and an array, and changes to another user. */
const ENTRYPOINT = `#!/bin/bash
set -e
if [ -z "$MODE" ]; then MODE=full; fi
options=(--datadir ../data --networkid 13374 --nodiscover --nat none --cache 64 --syncmode full --gcmode "$MODE")
case "$ROLE" in
  signer) options+=(--mine --miner.etherbase "$SIGNER" --unlock "$SIGNER" --allow-insecure-unlock --password /keys/password) ;;
  *) options+=(--datadir /unused) ;;
esac
for api in eth net web3 debug admin; do apis+="\${apis:+,}$api"; done
export GETH_STATE_SCHEME=hash
cd /config
./check.sh
as_node() { exec setpriv --reuid ${UID} --regid ${UID} --clear-groups "$@"; }
(as_node geth "\${options[@]}" init genesis.json)
as_node geth "\${options[@]}" --nodekey ../keys/nodekey --identity "$TOKEN" --http --http.addr 0.0.0.0 --http.api "$apis"
`;

const TOKEN = randomUUID();

/** The only signer of a Clique chain. Resolves to the machine, and the node's service. */
async function startSigner(geth: string): Promise<[ComposeMachine, object]> {
  const [port = 0] = await reserveFreePorts(1);
  const machine = new ComposeMachine({}, port);
  machine.write('image/start.sh', ENTRYPOINT, 0o755);

  const environment = { PATH: '/opt/bin:/usr/bin:/bin', ROLE: 'signer' };
  const files = { '/opt/bin/geth': geth, '/start.sh': machine.at('image/start.sh') };
  const image = { entrypoint: ['/start.sh'], user: '0', workingDir: '/', environment, files };
  machine.write('image/older-geth', '#!/bin/sh\necho Version: 1.12.2-stable\n', 0o755);
  const older = { ...image, files: { '/opt/bin/geth': machine.at('image/older-geth') } };
  machine.defineImages({ [IMAGE]: image, [OLDER_IMAGE]: older });

  const curve = createECDH('secp256k1');
  curve.generateKeys();
  machine.write('keys/nodekey', curve.getPrivateKey('hex').padStart(64, '0'));
  machine.write('keys/password', '');
  const account = ['--keystore', machine.at('keys/keystore'), '--password', machine.at('keys/password')];
  const created = await runGeth(geth, ['--datadir', machine.at('unused'), 'account', 'new', '--lightkdf', ...account]);
  const signer = /0x(\w{40})/.exec(created)?.[1]?.toLowerCase() ?? '';
  machine.write('config/genesis.json', JSON.stringify(buildCliqueGenesis([signer])));

  machine.write('config/check.sh', '#!/bin/sh\n', 0o755);
  machine.write('data/static-nodes.json', '[]');
  for (const path of globSync(machine.at('{data,keys,keys/**}'))) chownSync(path, UID, UID);

  const service = { image: IMAGE, environment: { MODE: 'archive', SIGNER: `0x${signer}`, TOKEN } };
  machine.defineService(service, VOLUMES);
  await machine.compose('up');
  return [machine, service];
}

describeWithGeth('1.13.15', 'a geth signer under Compose, on a host without geth', (geth) => {
  (CAN_RUN_CONTAINERS ? test : test.skip)('is found, backed up, tested, lost and recovered', async () => {
    const [started, service] = await startSigner(geth);
    await using machine = started;
    await machine.waitForBlock(3);

    expect(await machine.run('init', machine.url, '--genesis', 'config/genesis.json')).toMatchObject({ exit: 0 });
    const config = readFileSync(machine.at('ledgerhold.yaml'), 'utf8');
    expect(config).not.toContain(TOKEN);
    expect(parse(config).nodes[0].restore).toMatchObject({
      datadir: machine.at('data'),
      args: expect.arrayContaining(['--state.scheme=hash', 'archive', '--nodekey=/keys/nodekey']),
      container: { image: IMAGE, service: 'validator', user: `${UID}:${UID}` },
      keyFile: machine.at('keys/nodekey'),
      files: [machine.at('keys/password'), machine.at('keys/keystore'), machine.at('config')],
    });

    expect(await machine.run('backup')).toMatchObject({
      exit: 0,
      stderr: expect.not.stringContaining('not backed up'),
    });
    const { stdout } = await machine.run('doctor');
    expect(stdout).toContain('would suit the running node');
    expect(stdout).not.toContain('no backup has');

    const revert = machine.changeRestore(['args'], ['--state.scheme=hash']);
    expect(await machine.run('doctor')).toMatchObject({ exit: 1, stdout: expect.stringContaining('--gcmode=archive') });
    expect(await machine.run('restore', 'test')).toMatchObject({
      exit: 1,
      stdout: expect.stringContaining('NodeUnsuited'),
    });
    revert();
    expect(await machine.run('restore', 'test')).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining('suits it'),
    });
    const { hash } = (await machine.ask('eth_getBlockByNumber', '0x3', false)) as { hash: string };

    await machine.compose('stop');
    const before = await describeFolders(machine.at('data'));
    expect(await machine.run('restore', 'test')).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining('not checked'),
    });
    expect(await describeFolders(machine.at('data'))).toEqual(before);
    const ofNode = machine
      .takeClientRuns()
      .flat()
      .filter((word) => /^--mount=.*target=\/(?:data|keys|config)\b/.test(word));
    expect(new Set(ofNode.map((word) => word.endsWith(',readonly')))).toEqual(new Set([true]));

    for (const folder of ['data', 'keys']) rmSync(machine.at(folder), { recursive: true });

    // A new volume lacks the mount point of the keystore.
    mkdirSync(machine.at('data'));
    const tested = await machine.run('restore', 'test', '--identity', 'identity.txt');
    expect(tested.json()).toMatchObject({ outcome: 'passed' });
    rmdirSync(machine.at('data'));

    machine.defineService(service, { ...VOLUMES, '/data': 'elsewhere' });
    expect((await machine.recover('--dry-run')).json()).toMatchObject({ error: { name: 'DatadirNotMounted' } });
    expect(existsSync(machine.at('data'))).toBe(false);

    machine.defineService({ ...service, image: OLDER_IMAGE }, VOLUMES);
    expect((await machine.recover('--dry-run')).json()).toMatchObject({ error: { name: 'NodeUnsuited' } });

    // Only the start script reads the files in this folder.
    rmSync(machine.at('config'), { recursive: true });
    machine.defineService(service, VOLUMES);
    const recovered = await machine.recover();
    expect(recovered).toMatchObject({ exit: 0 });
    expect(await machine.ask('eth_getBlockByNumber', '0x3', false)).toMatchObject({ hash });
    expect(readFileSync(machine.at('data/static-nodes.json'), 'utf8')).toBe('[]');
    const owners = globSync(machine.at('{data,keys}/**')).map((path) => statSync(path).uid);
    expect(new Set(owners)).toEqual(new Set([UID]));
  });
});
