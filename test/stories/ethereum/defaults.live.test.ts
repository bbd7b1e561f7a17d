import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { parse } from 'yaml';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { createAccount } from '../../fakes/quorum/accounts.ts';
import { recover } from '../../support/restore/recover.ts';
import { type Host, type Lan, readRecoveryPage, testOnLan } from '../lan.ts';
import { createBesuDriver } from './besu.ts';
import { buildGenesis } from './genesis.ts';

const RPC = 'http://127.0.0.1:8545';

const formatCall = (method: string, ...params: unknown[]): string =>
  `curl -sf ${RPC} -d '${JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })}' | grep '"result":[{"]'`;

const waitForBlock = (host: Host, number: number): Promise<string> =>
  host.until(formatCall('eth_getBlockByNumber', `0x${number.toString(16)}`, false));

/** The files of Besu's QBFT tutorial, for a network of one validator. Resolves to the text of its config file. */
function installBesu(folder: string): string {
  const { address, key } = createAccount();
  const genesis = buildGenesis({ consensus: 'qbft', validators: [address], payer: address }, createBesuDriver('besu'));
  Object.assign(genesis.config, { qbft: { epochlength: 30_000, blockperiodseconds: 5, requesttimeoutseconds: 10 } });
  const config = `data-path="${folder}/data"
genesis-file="${folder}/genesis.json"
data-storage-format="FOREST"
rpc-http-enabled=true
rpc-http-api=["ETH","NET","WEB3","QBFT","DEBUG"]
host-allowlist=["*"]
rpc-http-cors-origins=["all"]
rpc-ws-enabled=true
graphql-http-enabled=true
metrics-enabled=true
`;
  mkdirSync(join(folder, 'data'), { recursive: true });
  writeFileSync(join(folder, 'data/key'), Buffer.from(key).toString('hex'), { mode: 0o600 });
  writeFileSync(join(folder, 'genesis.json'), JSON.stringify(genesis));
  writeFileSync(join(folder, 'config.toml'), config);
  return config;
}

function editChain({ home }: Host, edit: (node: { restore: object }) => object, more: object = {}): void {
  const file = join(home, 'ledgerhold.yaml');
  const config = parse(readFileSync(file, 'utf8'));
  writeFileSync(
    file,
    JSON.stringify({ ...config, ...more, nodes: [{ ...config.nodes[0], ...edit(config.nodes[0]) }] }),
  );
}

async function testAsMember(lan: Lan, operator: Host): Promise<void> {
  const member = await lan.addHost('member');
  const copy = join(lan.shared, 'copy');
  await operator.run(`mkdir ${copy} && ledgerhold members add bank-b --folder ${copy}`);
  await operator.run('ledgerhold members resume bank-b && ledgerhold deliver');
  await member.run(`ledgerhold init --vault ${copy}/ledgerhold/*/bank-b --public-key ${operator.home}/public-key.pem`);
  await member.run("sed -i -E 's#https?://put-[a-z0-9-]*here(:8545)?#http://127.0.0.1:8545#' ledgerhold.yaml");
  await member.run('ledgerhold restore test');
  expect(JSON.parse(await member.run('ledgerhold status --json'))).toMatchObject({
    assessment: { recovery: [{ restoreTested: { state: 'good' } }] },
  });
}

testOnLan(
  'a Besu validator with a config file and default ports is tested while it runs, and comes back under its supervisor',
  'LEDGERHOLD_BESU',
  async (lan) => {
    const host = await lan.addHost('validator');
    const folder = join(host.home, 'besu');
    const config = installBesu(folder);
    const option = `--config-file=${folder}/config.toml`;
    const service = host.supervise(`besu ${option}`);
    await waitForBlock(host, 1);
    const enode = await host.run(formatCall('net_enode'));

    await host.run(`ledgerhold init ${RPC} --genesis besu/genesis.json --vault ${lan.shared}/vault`);
    expect((await host.attempt('ledgerhold doctor')).stdout).toContain('keyFile');
    const files = [`${folder}/config.toml`, `${folder}/genesis.json`];
    const own = { args: [option], datadir: `${folder}/data`, keyFile: `${folder}/data/key`, files };
    const { identity, recipient } = await generateAgeIdentity();
    writeFileSync(join(host.home, 'identity.txt'), identity, { mode: 0o600 });
    editChain(
      host,
      ({ restore }) => ({ restore: { ...restore, ...own }, deployment: { commands: service.commands } }),
      {
        encryption: { recipients: [recipient] },
      },
    );
    await host.run('ledgerhold init --page');
    const { head } = JSON.parse(await host.run('ledgerhold backup --json'));
    expect(await host.attempt('ledgerhold restore test --identity identity.txt')).toMatchObject({
      exit: 0,
      stderr: expect.not.stringMatching(/warning/i),
    });
    await host.run('ledgerhold status');
    await testAsMember(lan, host);

    await host.lose();
    const { commands } = host.supervise(`besu ${option}`);
    const [init = '', restore = ''] = readRecoveryPage(host);
    await host.run(init);
    editChain(host, () => ({ deployment: { commands } }));
    const alone = { 'find-survivors': () => {}, 'align-nodes': () => {}, 'restart-validators': () => {} };
    await recover((args) => host.attempt(`ledgerhold ${args.join(' ')}`), restore.split(' ').slice(3), alone);

    expect(await host.run('cat besu/config.toml')).toBe(config);
    expect(await host.run(formatCall('net_enode'))).toBe(enode);
    expect(await waitForBlock(host, head.number)).toContain(head.hash);
    await waitForBlock(host, head.number + 1);
  },
);
