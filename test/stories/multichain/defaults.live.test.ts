import { expect } from '@jest/globals';
import { recover } from '../../support/restore/recover.ts';
import { type Host, readRecoveryPage, testOnLan } from '../lan.ts';
import { CHAIN } from './driver.ts';

const FOLDER = `~/.multichain/${CHAIN}`;
const DAEMON = `multichaind ${CHAIN}`;
const CLI = `multichain-cli ${CHAIN} -requestout=null`;

const call = async (host: Host, command: string): Promise<string> => (await host.run(`${CLI} ${command}`)).trim();

/** Joins the chain as MultiChain's manual says. Resolves to the node's address. */
async function joinChain(peer: Host, master: Host): Promise<string> {
  const { nodeaddress } = JSON.parse(await call(master, 'getinfo')) as { nodeaddress: string };
  const { stdout } = await peer.attempt(`multichaind ${nodeaddress}`);
  const [, address = ''] = /grant (\w+) connect/.exec(stdout) ?? [];
  await master.until(`${CLI} grant ${address} connect,send,receive`);
  peer.supervise(DAEMON);
  await peer.until(`${CLI} getinfo`);
  return address;
}

testOnLan(
  'a MultiChain master with default settings comes back under its supervisor, while its first peer is down',
  'LEDGERHOLD_MULTICHAIND',
  async (lan) => {
    const master = await lan.addHost('master');
    const first = await lan.addHost('first');
    const second = await lan.addHost('second');
    await master.run(`multichain-util create ${CHAIN}`);
    master.supervise(DAEMON);
    await master.until(`[ $(${CLI} getblockcount) -gt 0 ]`);
    await joinChain(first, master);
    const payee = await joinChain(second, master);
    const [treasury] = JSON.parse(await call(master, 'getaddresses')) as string[];
    const issue = await call(master, `issue ${treasury} EUR 1000`);
    await second.until(`${CLI} getrawtransaction ${issue} 1 | grep blockhash`);

    await master.run(`ledgerhold init ${FOLDER} --vault ${lan.shared}/vault`);
    await master.run('ledgerhold backup && ledgerhold restore test --identity identity.txt && ledgerhold status');
    const conf = await master.run(`cat ${FOLDER}/multichain.conf`);

    await Promise.all([master.lose(), first.lose()]);
    master.supervise(DAEMON);
    await master.until(`[ -e ${FOLDER}/multichain.conf ]`);
    const [init = '', restore = ''] = readRecoveryPage(master);
    await master.run(init);
    const started = { [`start-${CHAIN}`]: () => master.until(`${CLI} getinfo`) };
    await recover((args) => master.attempt(`ledgerhold ${args.join(' ')}`), restore.split(' ').slice(3), started);

    expect(await master.run(`cat ${FOLDER}/multichain.conf`)).toBe(conf);
    const payment = await call(master, `sendasset ${payee} EUR 45`);
    await second.until(`${CLI} getrawtransaction ${payment} 1 | grep blockhash`);
    expect(JSON.parse(await call(master, 'gettotalbalances'))).toMatchObject([{ name: 'EUR', qty: 955 }]);
    await master.run('ledgerhold status');
  },
);

testOnLan(
  'a new MultiChain master with default settings does not mine while the old one runs, even with `--fenced`',
  'LEDGERHOLD_MULTICHAIND',
  async (lan) => {
    const master = await lan.addHost('master');
    const peer = await lan.addHost('peer');
    const heir = await lan.addHost('heir');
    await master.run(`multichain-util create ${CHAIN}`);
    master.supervise(DAEMON);
    await master.until(`[ $(${CLI} getblockcount) -gt 0 ]`);
    const address = await joinChain(peer, master);
    await master.until(`${CLI} getpeerinfo | grep ${address}`);
    await master.run(`ledgerhold init ${FOLDER} --vault ${lan.shared}/vault && ledgerhold backup`);

    await heir.run(`cp ${master.home}/{identity.txt,ledgerhold-recovery.txt} .`);
    const [init = '', restore = ''] = readRecoveryPage(heir);
    await heir.run(`${init} && sed -i 's|${master.home}|${heir.home}|' ledgerhold.yaml`);
    const start = () => {
      heir.supervise(DAEMON);
      return heir.until(`${CLI} getinfo`);
    };
    const recoverHeir = () =>
      recover((args) => heir.attempt(`ledgerhold ${args.join(' ')}`), restore.split(' ').slice(3), {
        [`start-${CHAIN}`]: start,
      });

    // The old node's address in the config is the new machine's loopback, so only the chain's own connections show it.
    await expect(recoverHeir()).rejects.toThrow('the new node is connected to the old node');
    expect(JSON.parse(await call(heir, 'getinfo'))).toMatchObject({ miningpaused: true });

    const { handshakelocal } = JSON.parse(await call(master, 'getruntimeparams')) as { handshakelocal: string };
    await master.lose();
    await heir.until(`[ $(${CLI} getpeerinfo | grep -c '"handshake" : "${handshakelocal}"') = 0 ]`);
    await recoverHeir();
    const issue = await call(heir, `issue ${address} EUR 1000`);
    await peer.until(`${CLI} getrawtransaction ${issue} 1 | grep blockhash`);
  },
);
