import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { createChainView, listPermitted, makeId, replay } from '../../fakes/multichain/blocks.ts';
import { deriveKey, readKey, type WalletKey } from '../../fakes/multichain/codec.ts';
import { type Disk, type Member, makeMesh } from '../../fakes/multichain/mesh.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { startNode } from '../../fakes/multichain/node.ts';
import { runCli } from '../../support/cli/cli.ts';
import { CHAIN, type Driver, locateFolder, type Machine } from './driver.ts';

const ALL_PERMISSIONS = ['connect', 'send', 'receive', 'issue', 'create', 'mine', 'admin', 'activate'];

/** Size of the mock's initial `wallet.dat`. A shorter file counts as damaged. */
const WALLET_BYTES = 1000;
/** Written at a stop, so that a copy of the folder lacks later blocks. */
const BLOCK_COUNT = 'chainstate/blocks';

export function openMockDriver(): Driver {
  const { parameters } = makeNetwork(0, CHAIN).chain;
  let mesh = makeMesh(parameters, 0);
  let genesis: Disk['blocks'] = [];
  /** It has the chain's default ports. The others are given theirs at every start. */
  let founder: Machine | undefined;
  /** Disks by the unique first line of `params.dat`, so that a copied or moved folder keeps its disk. */
  const disks = new Map<string, Disk>();
  const running = new Map<Machine, { readonly member: Member; readonly lock: DatabaseSync }>();

  async function makeDisk(folder: string, key: WalletKey): Promise<void> {
    for (const name of ['blocks', 'chainstate', 'permissions.db', 'entities.db']) {
      await mkdir(join(folder, name), { recursive: true });
    }
    const id = `# ${randomUUID()}`;
    await writeFile(join(folder, 'params.dat'), id);
    await writeFile(join(folder, 'wallet.dat'), Buffer.alloc(WALLET_BYTES));
    if (!existsSync(join(folder, 'multichain.conf')))
      await writeFile(join(folder, 'multichain.conf'), `rpcuser=multichainrpc\nrpcpassword=${randomUUID()}\n`);
    const wallet = new Map([[key.address, { address: key.address, key, label: '' }]]);
    disks.set(id, { blocks: genesis, wallet, subscriptions: new Set(), chunks: new Set() });
  }

  /** Takes the keys of a file from `backupwallet`. Resolves to whether the file is cut. */
  async function loadWallet(folder: string, { wallet }: Disk): Promise<boolean> {
    const text = await readFile(join(folder, 'wallet.dat'), 'latin1');
    const keys = text.split(/[ ,]/).flatMap((word) => (/^\w+$/.test(word) ? (readKey(word, parameters) ?? []) : []));
    if (keys.length === 0) return text.length < WALLET_BYTES;
    wallet.clear();
    for (const key of keys) wallet.set(key.address, { address: key.address, key, label: '' });
    return false;
  }

  function mayConnect({ wallet }: Disk): boolean {
    const chains = [...mesh.members].map(({ disk }) => disk.blocks.flatMap(({ transactions }) => transactions));
    return chains.some((all) => listPermitted(replay(all), 'connect').some((address) => wallet.has(address)));
  }

  async function start(machine: Machine, args: readonly string[]): Promise<string> {
    const folder = locateFolder(machine);
    const readOptions = async () => {
      const text = await readFile(join(folder, 'multichain.conf'), 'utf8').catch(() => '');
      return [...args, ...text.split('\n').map((line) => `-${line}`)];
    };
    const isNew = !existsSync(join(folder, 'params.dat'));
    if (isNew) {
      if (args[0] === CHAIN && !existsSync(join(folder, 'seed.dat'))) throw new Error('a new node needs a seed');
      const given = readKey(readOption(await readOptions(), 'initprivkey') ?? '', parameters);
      await makeDisk(folder, given ?? deriveKey(randomBytes(32), parameters));
    }
    const params = join(folder, 'params.dat');
    const [id = ''] = (await readFile(params, 'utf8')).split('\n');
    const disk = disks.get(id);
    if (disk === undefined) throw new Error(`no node was made in ${folder}`);
    const count = await readFile(join(folder, BLOCK_COUNT), 'utf8').catch(() => disk.blocks.length);
    disk.blocks = disk.blocks.slice(0, Number(count));
    const isDamaged = await loadWallet(folder, disk);
    const isRefused = (isNew || args[0] !== CHAIN) && !mayConnect(disk);
    // A node gets the genesis only once it may connect.
    await writeFile(
      params,
      `${id}\nchain-name = ${CHAIN}\ngenesis-hash = ${isRefused ? '[null]' : String(parameters['genesis-hash'])}\n`,
    );
    if (isRefused) return `multichain-cli ${CHAIN} grant ${[...disk.wallet.keys()][0]} connect`;
    const options = await readOptions();
    if (isNew && machine === founder && readOption(options, 'rpcport') === undefined)
      throw new Error('without the chain’s parameters or `rpcport`, a node listens on 8570');
    const encryptwallet = (passphrase: unknown): string => {
      disk.passphrase = String(passphrase);
      return 'wallet encrypted; server stopping';
    };
    const node = await startNode({
      chain: createChainView(parameters, () => disk.blocks),
      password: readOption(options, 'rpcpassword') ?? '',
      port: machine.rpcPort,
      wallet: disk.wallet,
      subscriptions: disk.subscriptions,
      passphrase: disk.passphrase,
      isDamaged,
      autocombinemaxinputs: Number(readOption(options, 'autocombinemaxinputs') ?? 100),
      before: () => mesh.relay(),
      also: { ...mesh.methods(() => member), encryptwallet },
    });
    const member: Member = { disk, node, pending: [] };
    const paused = Number(readOption(options, 'paused') ?? 0);
    if ((paused & 2) !== 0) node.answer('pause', 'incoming');
    if ((paused & 4) !== 0) node.answer('pause', 'mining');
    // SQLite takes a lock of the same kind on its file as the node does.
    const lock = new DatabaseSync(join(folder, '.lock'));
    lock.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
    await writeFile(join(folder, 'multichain.pid'), '');
    running.set(machine, { member, lock });
    mesh.members.add(member);
    return 'Node ready.';
  }

  async function stop(machine: Machine): Promise<void> {
    const found = running.get(machine);
    if (found === undefined) return;
    running.delete(machine);
    mesh.members.delete(found.member);
    await found.member.node[Symbol.asyncDispose]();
    await rm(join(locateFolder(machine), 'multichain.pid'), { force: true });
    await writeFile(join(locateFolder(machine), BLOCK_COUNT), String(found.member.disk.blocks.length));
    found.lock.close();
  }

  return {
    start,
    stop,
    create: async (machine, miningDiversity) => {
      founder = machine;
      const key = deriveKey(randomBytes(32), parameters);
      const grant = { kind: 'grant', address: key.address, types: ALL_PERMISSIONS, txid: makeId() } as const;
      genesis = [{ hash: makeId(), miner: key.address, transactions: [grant] }];
      mesh = makeMesh(parameters, miningDiversity);
      await makeDisk(locateFolder(machine), key);
    },
    cli: async (machine, [, method = '', ...params]) => {
      const node = running.get(machine)?.member.node;
      if (node === undefined) throw new Error('couldn’t connect to server');
      if (method !== 'stop') return String(node.answer(method, ...params));
      await stop(machine);
      return 'MultiChain server stopping';
    },
    ledgerhold: runCli,
    pass: async () => mesh.tick(),
    sleep: async () => mesh.tick(),
  };
}

const readOption = (args: readonly string[], name: string): string | undefined =>
  args.find((arg) => arg.startsWith(`-${name}=`))?.slice(name.length + 2);
