import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover } from '../../support/restore/recover.ts';
import { type Host, readRecoveryPage, testOnLan } from '../lan.ts';
import { RegtestChain } from './regtest-chain.ts';

const call = async (host: Host, command: string): Promise<Record<string, string>> =>
  JSON.parse(await host.until(`lightning-cli --notifications=none ${command}`));

/** It takes the place of bitcoind. */
function installBackend({ home }: Host, chain: string): void {
  const script = `#!/bin/sh\nREGTEST_CHAIN='${chain}' exec node '${join(import.meta.dirname, 'helper-plugin.ts')}'\n`;
  writeFileSync(join(home, 'backend'), script, { mode: 0o755 });
}

function installNode(host: Host, chain: string): void {
  const folder = join(host.home, '.lightning');
  installBackend(host, chain);
  mkdirSync(folder);
  writeFileSync(
    join(folder, 'config'),
    `alias=shop\nnetwork=regtest\ndisable-plugin=bcli\nplugin=${host.home}/backend\n`,
  );
}

async function pay(payer: Host, payee: Host, label: string): Promise<void> {
  await call(payer, `pay ${(await call(payee, `invoice 30000sat ${label} story`))['bolt11']}`);
}

testOnLan(
  'a Lightning node with default settings comes back under its supervisor, with its channel',
  'LEDGERHOLD_LIGHTNINGD',
  async (lan) => {
    const shop = await lan.addHost('shop');
    const peer = await lan.addHost('peer');
    const second = await lan.addHost('second');
    const chain = new RegtestChain(lan.shared);
    chain.mine(101);
    for (const host of [shop, peer]) installNode(host, lan.shared);
    const { commands } = shop.supervise('lightningd');
    peer.supervise('lightningd');
    chain.fund((await call(peer, 'newaddr bech32'))['bech32'] ?? '', 2_000_000);
    chain.mine();
    const { id } = await call(shop, 'getinfo');
    const { id: peerId } = await call(peer, 'getinfo');
    await call(shop, `connect ${peerId}@${peer.address}`);
    await call(peer, `fundchannel ${id} 1000000`);
    chain.mine(6);
    for (const host of [shop, peer]) await host.until('lightning-cli listfunds | grep CHANNELD_NORMAL');

    const printed = await shop.run(`ledgerhold init ~/.lightning --vault ${lan.shared}/vault`);
    const replica = second.supervise(/ledgerhold lightning replica.*/.exec(printed)?.[0] ?? '');
    const readAddress = async () => /This replica is \S*(:\d+=\w+)/.exec(replica.readLog())?.[1];
    const address = second.address + (await pollUntilDefined(readAddress, 'the replica', 200));
    await shop.run(commands.stop);
    await shop.run(/ledgerhold lightning setup.*/.exec(printed)?.[0].replace('HOST:PORT=PIN', address) ?? '');
    await shop.run(commands.start);
    await shop.until('lightning-cli listpeerchannels | grep \'"reestablished": true\'');
    await shop.run('ledgerhold backup && ledgerhold restore test --identity identity.txt && ledgerhold status');
    await pay(peer, shop, 'before');

    await shop.lose();
    shop.supervise('lightningd');
    const [init = '', restore = ''] = readRecoveryPage(shop);
    await shop.run(init);
    const { asked } = await recover(
      (args) => shop.attempt(`ledgerhold ${args.join(' ')}`),
      restore.split(' ').slice(3),
      {
        plugins: () => installBackend(shop, lan.shared),
        replica: () => {},
        'start-shop': () => call(shop, 'getinfo'),
      },
    );

    expect(asked).toContain('plugins');
    await pay(peer, shop, 'after');
    await shop.until('lightning-cli listfunds | grep \'"our_amount_msat": 60000000\'');
    expect(await call(shop, 'getinfo')).toMatchObject({ id });
    await shop.run('ledgerhold status');
  },
);
