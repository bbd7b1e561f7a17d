import { createECDH } from 'node:crypto';
import { chownSync, existsSync, globSync, mkdirSync, readFileSync, rmdirSync, rmSync, statSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { reserveFreePorts } from '../../../../src/io/process/supervised-program.ts';
import { buildCliqueGenesis } from '../../../support/chain/clique.ts';
import { CAN_RUN_CONTAINERS, ComposeMachine } from '../../../support/chain/compose-node.ts';
import { describeWithGeth, runGeth } from '../../../support/chain/geth.ts';
import { describeFolders } from '../../../support/restore/decoy.ts';

const IMAGE = 'ethereum/client-go:v1.13.15';
const UID = 1500;
const VOLUMES = { '/config': 'config', '/keys': 'keys', '/data': 'data', '/data/keystore': 'keys/keystore' };

/** The only signer of a Clique chain, as an unprivileged user. Resolves to the machine, and the node's service. */
async function startSigner(geth: string): Promise<[ComposeMachine, object]> {
  const [port = 0] = await reserveFreePorts(1);
  const environment = { PATH: '/opt/bin:/usr/bin:/bin' };
  const image = { entrypoint: ['geth'], user: '0', workingDir: '/', environment, files: { '/opt/bin/geth': geth } };
  const machine = new ComposeMachine({ [IMAGE]: image }, port);

  const curve = createECDH('secp256k1');
  curve.generateKeys();
  machine.write('keys/nodekey', curve.getPrivateKey('hex').padStart(64, '0'));
  machine.write('keys/password', 'of this test');
  const account = ['--keystore', machine.at('keys/keystore'), '--password', machine.at('keys/password')];
  const created = await runGeth(geth, ['--datadir', machine.at('unused'), 'account', 'new', '--lightkdf', ...account]);
  const signer = /0x(\w{40})/.exec(created)?.[1]?.toLowerCase() ?? '';
  machine.write('config/genesis.json', JSON.stringify(buildCliqueGenesis([signer])));

  mkdirSync(machine.at('data'));
  for (const path of globSync(machine.at('{data,keys,keys/**}'))) chownSync(path, UID, UID);

  const script = `geth --datadir /data init /config/genesis.json
    exec geth --datadir /data --networkid 13374 --nodiscover --nat none --cache 64 --syncmode full \\
      --nodekey /keys/nodekey --password /keys/password --identity $$(hostname) \\
      --http --http.addr 0.0.0.0 --http.api eth,net,web3,debug,admin \\
      --mine --miner.etherbase 0x${signer} --unlock 0x${signer} --allow-insecure-unlock`;
  const service = {
    image: IMAGE,
    user: `${UID}:${UID}`,
    entrypoint: ['sh', '-c', script],
    environment: { GETH_STATE_SCHEME: 'hash' },
  };
  machine.defineService(service, VOLUMES);
  await machine.compose('up');
  return [machine, service];
}

describeWithGeth('1.13.15', 'a geth signer under Compose, on a host without geth', (geth) => {
  (CAN_RUN_CONTAINERS ? test : test.skip)('is found, backed up, tested, lost and recovered', async () => {
    const [started, service] = await startSigner(geth);
    await using machine = started;
    await machine.waitForBlock(3);

    const init = await machine.run('init', machine.url);
    expect(init).toMatchObject({ exit: 0 });
    expect(init.stdout + init.stderr).toContain(machine.at('keys/keystore'));
    expect(parse(readFileSync(machine.at('ledgerhold.yaml'), 'utf8')).nodes[0].restore).toMatchObject({
      datadir: machine.at('data'),
      args: expect.arrayContaining(['--state.scheme=hash', '--nodekey=/keys/nodekey']),
      container: { image: IMAGE, service: 'validator', user: `${UID}:${UID}` },
    });
    const unsaved = ['keys/password', 'keys/keystore'].map((path) => machine.at(path)).join(', ');
    expect((await machine.run('doctor')).stdout).toContain(unsaved);

    await machine.backUpFiles('keys/nodekey', ['keys/keystore', 'keys/password']);
    expect(await machine.run('backup')).toMatchObject({ exit: 0 });
    expect((await machine.run('doctor')).stdout).not.toContain('no backup has');
    const { hash } = (await machine.ask('eth_getBlockByNumber', '0x3', false)) as { hash: string };

    await machine.compose('stop');
    const before = await describeFolders(machine.at('data'));
    expect((await machine.run('restore', 'test')).json()).toMatchObject({ outcome: 'passed' });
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

    machine.defineService(service, VOLUMES);
    const recovered = await machine.recover();
    expect(recovered).toMatchObject({ exit: 0 });
    expect(await machine.ask('eth_getBlockByNumber', '0x3', false)).toMatchObject({ hash });
    const owners = globSync(machine.at('{data,keys}/**')).map((path) => statSync(path).uid);
    expect(new Set(owners)).toEqual(new Set([UID]));
  });
});
