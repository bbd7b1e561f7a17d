import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { ApplyResult } from '#features/restore/contracts/results.ts';
import type { Context } from '#features/shared/context.ts';
import { HostUnreachable } from '#io/http/http-errors.ts';
import type { RpcCall, RpcOutcome } from '#io/http/json-rpc.ts';
import { readOption } from '#protocols/multichain/conf.ts';
import { type Block, createChainView, makeId } from '../../fakes/multichain/blocks.ts';
import { deriveKey, type WalletKey } from '../../fakes/multichain/codec.ts';
import { type Disk, type Member, makeMesh } from '../../fakes/multichain/mesh.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { createNode } from '../../fakes/multichain/node.ts';
import { Refusal } from '../../fakes/multichain/refusal.ts';
import { createMemoryCommands, type RecoveryCommands, type World } from '../restore/disturbances.ts';
import { createWalletRun } from '../restore/wallet-backup.ts';

/** Nothing listens there: the calls go to `answer`. */
export const PORTS = { node: 1, peer: 2, old: 3 };
type Place = keyof typeof PORTS;

const { parameters } = makeNetwork(0).chain;
// Blocks are so slow that the chain counts as idle only where a test says so.
Object.assign(parameters, { 'mine-empty-rounds': 10, 'target-block-time': 3600 });
const makeKey = (): WalletKey => deriveKey(randomBytes(32), parameters);
const MINER = makeKey();
const USER = makeKey();
const PEER = makeKey();
const STRANGER = makeKey();
const GRANT = { kind: 'grant', address: MINER.address, types: ['connect', 'send', 'mine'], txid: makeId() } as const;
/** The backup has the first two. */
const BLOCKS: Block[] = [[GRANT], [], []].map((transactions) => ({
  hash: makeId(),
  miner: MINER.address,
  transactions,
}));

const makeDisk = (keys: readonly WalletKey[], blocks: readonly Block[]): Disk => ({
  blocks,
  wallet: new Map(keys.map((key) => [key.address, { address: key.address, key, label: '' }])),
  subscriptions: new Set(),
  chunks: new Set(),
});

/** A chain whose only miner is lost, with one surviving peer and a new machine. */
export class MultiChainWorld implements World {
  readonly #folder: string;
  readonly #mesh = makeMesh(parameters, 0);
  readonly #running = new Map<number, Member>();
  readonly #peer = makeDisk([PEER], BLOCKS);
  /** By the content of `wallet.dat`. */
  readonly #disks = new Map<string, Disk>();
  readonly #harms: string[] = [];
  commands!: RecoveryCommands;
  maySetAside = false;

  constructor(folder: string) {
    this.#folder = folder;
    rmSync(dirname(folder), { recursive: true, force: true });
  }

  drive(ctx: Context, recovery: Recovery): this {
    const apply = async () => {
      this.#importKeys();
      return { status: 'restored' } as ApplyResult;
    };
    this.commands = createMemoryCommands(
      async () => recovery,
      (notes) => ({ ...createWalletRun(ctx, notes, this), apply }),
    );
    this.#launch('peer', this.#peer);
    return this;
  }

  get isRunning(): boolean {
    return this.#running.has(PORTS.node);
  }

  answer(url: string, { method, params }: RpcCall): RpcOutcome {
    const member = this.#running.get(Number(new URL(url).port));
    if (member === undefined) throw new HostUnreachable(url, 'ECONNREFUSED');
    this.#mesh.relay();
    const harm = method === 'resume' ? this.#explainUnfit() : undefined;
    if (harm !== undefined) this.#harms.push(`it was told to mine, but ${harm}`);
    try {
      return { result: member.node.answer(method, ...params) };
    } catch (error) {
      if (error instanceof Refusal) return { error };
      throw error;
    }
  }

  startOldMaster(place: Place = 'old'): void {
    this.#launch(place, makeDisk([MINER, USER], BLOCKS.slice(0, 2)));
  }

  /** It has no peer, so no other node shows it. */
  startOldMasterAlone(): void {
    this.#mesh.members.delete(this.#launch('old', makeDisk([MINER, USER], BLOCKS)));
  }

  /** In an empty folder it makes a chain of its own, as the usual images do. */
  start(isPaused = false): void {
    if (this.isRunning) return;
    const conf = this.#read('multichain.conf');
    if (!this.#disks.has(this.#read('wallet.dat'))) {
      const joins = readOption(conf, 'initprivkey') === MINER.text;
      if (joins && readOption(conf, 'rpcport') !== String(PORTS.node))
        this.#harms.push('it listens on its built-in port');
      const id = makeId();
      mkdirSync(this.#folder, { recursive: true });
      writeFileSync(join(this.#folder, 'wallet.dat'), id);
      writeFileSync(
        join(this.#folder, 'params.dat'),
        `chain-name = chain-1\ngenesis-hash = ${joins ? String(parameters['genesis-hash']) : id}\n`,
      );
      this.#disks.set(id, makeDisk([joins ? MINER : STRANGER], BLOCKS.slice(0, 1)));
    }
    const disk = this.#disks.get(this.#read('wallet.dat')) as Disk;
    const { node } = this.#launch('node', disk, readOption(this.#read('params.dat'), 'genesis-hash'));
    if (isPaused || readOption(conf, 'paused') === '4') node.answer('pause', 'mining');
  }

  /** A service's start without a peer's address. multichaind ends at once. */
  startTooEarly(): void {
    mkdirSync(join(this.#folder, 'permissions.db'), { recursive: true });
    writeFileSync(join(this.#folder, 'multichain.conf'), 'rpcuser=multichainrpc\nrpcpassword=random\n');
    writeFileSync(join(this.#folder, '../multichain.conf'), '');
  }

  stop(place: Place = 'node'): void {
    this.#mesh.members.delete(this.#running.get(PORTS[place]) as Member);
    this.#running.delete(PORTS[place]);
  }

  loseFolder(): void {
    this.stop();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  /** The node's disk is from before the import and the last block, and the peer that has that is away. */
  goBack(): void {
    this.stop();
    this.stop('peer');
    for (const disk of this.#disks.values()) {
      disk.blocks = disk.blocks.slice(0, 2);
      disk.wallet.delete(USER.address);
    }
  }

  /** The peer has a block that the node does not take. */
  fallBehind(): void {
    this.#running.get(PORTS.node)?.node.answer('pause', 'incoming');
    this.#peer.blocks = [...BLOCKS, { hash: makeId(), miner: MINER.address, transactions: [] }];
  }

  startForRun(): void {
    this.start();
    if (!this.#isPaused()) this.#harms.push('it was started without a pause');
    if (this.#running.has(PORTS.old)) this.#harms.push('it was started beside the old master');
  }

  backUp(): void {
    const harm = this.explainNotRecovered();
    if (harm !== undefined) this.#harms.push(`backed up, but ${harm}`);
  }

  doByHand(step: string): void {
    if (step === 'stop-node') this.stop();
    if (step === 'start-node') this.start(true);
    if (step.startsWith('restore-')) this.#importKeys();
    if (step === 'catch-up' || step === 'survivors') this.#launch('peer', this.#peer);
    if (step === 'mine') this.#running.get(PORTS.node)?.node.answer('resume', 'mining');
    if (step === 'new-block') this.#mesh.tick();
  }

  followAdvice(advice: string): void {
    if (advice.includes('--set-aside')) this.maySetAside = true;
    if (/Stop (it|that node), make sure that nothing starts it/.test(advice)) this.stop('old');
  }

  listHarms(): readonly string[] {
    return this.#harms;
  }

  explainNotRecovered(): string | undefined {
    return this.#explainUnfit() ?? (this.#isPaused() ? 'it does not mine' : undefined);
  }

  #explainUnfit(): string | undefined {
    const { disk } = this.#running.get(PORTS.node) ?? {};
    if (disk === undefined) return 'the node does not run';
    if (this.#running.has(PORTS.old)) return 'there are two masters';
    if (![MINER, USER].every(({ address }) => disk.wallet.has(address))) return 'it lacks a key';
    return this.#peer.blocks.every((block) => disk.blocks.includes(block)) ? undefined : 'it lacks a confirmed block';
  }

  #isPaused(): boolean {
    const info = this.#running.get(PORTS.node)?.node.peek('getinfo') as { miningpaused: boolean } | undefined;
    return info?.miningpaused === true;
  }

  #importKeys(): void {
    for (const entry of makeDisk([MINER, USER], []).wallet.values()) this.#running.get(PORTS.node)?.node.put(entry);
  }

  #launch(place: Place, disk: Disk, genesis = String(parameters['genesis-hash'])): Member {
    this.stop(place);
    const chain = createChainView({ ...parameters, 'genesis-hash': genesis }, () => disk.blocks);
    const node = createNode({
      ...disk,
      chain,
      password: '',
      port: PORTS[place],
      also: this.#mesh.methods(() => member),
    });
    const member: Member = { disk, node, pending: [] };
    this.#running.set(PORTS[place], member);
    if (genesis === parameters['genesis-hash']) this.#mesh.members.add(member);
    return member;
  }

  #read(name: string): string {
    const file = join(this.#folder, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }
}
