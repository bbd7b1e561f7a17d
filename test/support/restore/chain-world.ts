import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseConfig } from '#config/parse.ts';
import { NodeUnavailable } from '#core/chain/chain.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import type { Context } from '#features/shared/context.ts';
import { createContext } from '#features/shared/context.ts';
import { markRestored } from '#ledgers/ethereum/restore/datadir.ts';
import { DatadirNotEmpty } from '#ledgers/ethereum/restore/errors.ts';
import { type Job, prepareJob } from '#ledgers/ethereum/restore/job.ts';
import { getSavedFileName } from '#ledgers/ethereum/restore/saved-blocks.ts';
import { listChainSteps } from '#ledgers/ethereum/restore/steps.ts';
import type { NamedNode } from '#ledgers/ethereum/restore/survey.ts';
import type { LiveNode } from '#protocols/ethereum/restore/live-node.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { indexBlocks } from '../../fakes/chain/blocks.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildValidatorBlocks, KEYS } from '../chain/validators.ts';
import { createTestContext } from '../context.ts';
import { createMemoryCommands, type World } from './disturbances.ts';

/** The backup's last block. */
export const HEAD = 5;
export const MAIN = await indexBlocks(await buildValidatorBlocks());
export const FORK = await indexBlocks(await buildValidatorBlocks(HEAD));

export interface FakeNode {
  isUp: boolean;
  height: number;
  blocks: typeof MAIN;
  id?: string | undefined;
  peerCount?: number;
  isMonitor?: boolean;
}

const DOWN = new NodeUnavailable('the node is down', 'Start it.');
const NOW = new Date('2026-11-01T12:00:00Z');
const toRef = (number: number) => ({ number, hash: MAIN.get(number)?.hash() ?? '' });
const joinBlocks = (first: number, last: number): Buffer =>
  Buffer.concat(Array.from({ length: last - first + 1 }, (_, at) => MAIN.get(first + at)?.bytes ?? new Uint8Array()));
const FILE = { name: 'blocks.rlp', compression: 'none' };
const PLAN = {
  network: 'acme',
  node: 'chain',
  client: 'besu',
  createdAt: '2026-11-01T11:00:00Z',
  head: toRef(HEAD),
  files: [{ start: 0, end: HEAD, file: FILE }],
} as ChainRestorePlan;

const CONFIG = parseConfig(
  'ledgerhold.yaml',
  `network: acme
vault: { folder: vault }
encryption: none
signing: { keyFile: signing-key.pem }
nodes:
  - name: chain
    protocol: ethereum
    client: besu
    monitor: { rpc: 'http://127.0.0.1:1' }
    validators: [{ name: own, rpc: 'http://127.0.0.1:1' }]
    restore: { genesis: genesis.json, datadir: data, nodeId: '${KEYS.own.id}' }
    deployment: { commands: { start: start, stop: stop } }`,
);

/** Four Besu validators, of which ours is lost, and `spare` is down. A halted network needs ours for its next block. */
export class ChainWorld implements World {
  readonly own: FakeNode = { isUp: false, height: 0, blocks: MAIN };
  readonly peers: [FakeNode, FakeNode] = [
    { isUp: true, height: HEAD, blocks: MAIN },
    { isUp: true, height: HEAD, blocks: MAIN },
  ];
  readonly spare: FakeNode = { isUp: false, height: HEAD, blocks: MAIN };
  readonly harms: string[] = [];
  /** The highest block from before the loss that anybody has shown. */
  survived = HEAD;
  isProducing = false;
  now = NOW;
  /** Called after the run has started the own node. */
  onStart: (() => void) | undefined;
  private areValidatorsRestarted = false;
  private isImported = false;
  private readonly folder = mkdtempSync(join(tmpdir(), 'ledgerhold-chain-world-'));
  private readonly datadir = join(this.folder, 'data');
  readonly keyFile = join(this.datadir, 'key');
  readonly ctx = createWorldContext(this.folder, () => this.now);

  readonly commands = createMemoryCommands(
    async () => {
      const steps = listChainSteps(await this.prepareJob());
      return { nodes: [PLAN.node], steps, summary: [], facts: [], loses: [], after: [] };
    },
    (notes) => {
      const actions: Partial<Run> = {
        ctx: this.ctx,
        notes,
        execute: async (_, step) => (step === 'start-node' ? this.startForRun() : this.stop()),
        apply: async (_plan, _file, request) =>
          (request?.checksOnly === true ? undefined : this.importBlocks()) as never,
        backUp: async () => void this.harms.push(...[this.explainNotRecovered() ?? []].flat()),
      };
      return actions as Run;
    },
  );

  constructor(network: 'halted' | 'running') {
    writeFileSync(join(this.folder, 'genesis.json'), '{"config":{"qbft":{}}}');
    if (network === 'running') this.produceBlocks();
  }

  /** Puts the plan's file into the vault. */
  async storeBlocks(): Promise<void> {
    await (await this.ctx.openVault()).putOnce(getChainFileKey(PLAN.node, FILE.name), joinBlocks(0, HEAD));
  }

  async prepareJob(): Promise<Job> {
    const job = await prepareJob({ ctx: this.ctx, vault: await this.ctx.openVault() }, PLAN, 'plan.json');
    const others = [...this.peers, this.spare].map((node, at) => this.serve(`bank-${at + 1}`, node));
    return { ...job, own: this.serve('own', this.own), others };
  }

  /** Like Besu, it makes a key if there is none. */
  start(): void {
    if (this.own.isUp) return;
    if (!existsSync(this.keyFile)) this.writeKey('fresh');
    const text = readFileSync(this.keyFile, 'utf8');
    Object.assign(this.own, { isUp: true, id: Object.values(KEYS).find((key) => key.text === text)?.id });
    this.advance();
  }

  stop(): void {
    this.own.isUp = false;
  }

  writeKey(name: keyof typeof KEYS): void {
    mkdirSync(this.datadir, { recursive: true });
    writeFileSync(this.keyFile, KEYS[name].text);
  }

  loseData(): void {
    rmSync(this.datadir, { recursive: true, force: true });
    Object.assign(this.own, { isUp: false, height: 0 });
    this.isImported = false;
  }

  /** A node with two more blocks turns up, and answers or has them saved beside the plan. */
  addSurvivor(how: 'answers' | 'saved'): void {
    this.survived = HEAD + 2;
    Object.assign(this.spare, { isUp: how === 'answers', height: this.survived });
    if (how === 'saved')
      writeFileSync(
        join(this.folder, getSavedFileName('chain', HEAD + 1, toRef(this.survived))),
        joinBlocks(HEAD + 1, this.survived),
      );
  }

  doByHand(step: string): void {
    if (step === 'stop-node') this.stop();
    if (step === 'start-node') this.start();
    if (step === 'node-files') this.writeKey('own');
    if (step === 'restart-validators') this.areValidatorsRestarted = true;
    if (step === 'align-nodes') for (const peer of this.peers) peer.height = Math.max(peer.height, this.own.height);
    this.advance();
  }

  followAdvice(advice: string): void {
    if (advice.includes('is not empty')) this.loseData();
    if (/Stop that copy|Stop the nodes of the other/.test(advice)) this.spare.isUp = false;
  }

  listHarms(): string[] {
    return this.harms;
  }

  explainNotRecovered(): string | undefined {
    if (!this.own.isUp) return 'the node is down';
    return this.own.height <= HEAD ? 'it has no new block' : this.explainDanger();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    rmSync(this.folder, { recursive: true });
  }

  private explainDanger(): string | undefined {
    const others = [...this.peers, this.spare].filter(({ isUp }) => isUp);
    if (!this.isImported) return 'it lacks the restored data';
    if (this.own.id !== KEYS.own.id) return 'it has another key';
    if (others.some(({ id }) => id === KEYS.own.id)) return 'two copies run';
    if (others.some(({ blocks }) => blocks !== MAIN)) return 'another branch runs';
    const isBehind = [this.own, ...others].some(({ height }) => height < this.survived);
    return isBehind && !this.isProducing ? 'a node lacks a surviving block' : undefined;
  }

  private startForRun(): void {
    this.start();
    this.onStart?.();
    const danger = this.explainDanger();
    if (danger !== undefined) this.harms.push(`the node was started, but ${danger}`);
  }

  async importBlocks(): Promise<void> {
    if (this.own.isUp) this.harms.push('blocks were imported under a running node');
    if (!this.isImported && existsSync(this.keyFile)) throw new DatadirNotEmpty(this.datadir);
    mkdirSync(this.datadir, { recursive: true });
    this.isImported = true;
    this.own.height = this.survived;
    await markRestored(this.datadir, PLAN, toRef(this.survived));
  }

  private advance(): void {
    if (this.isProducing || (this.own.isUp && this.areValidatorsRestarted && this.explainDanger() === undefined))
      this.produceBlocks();
  }

  private produceBlocks(): void {
    this.isProducing = true;
    for (const node of [this.own, ...this.peers].filter(({ isUp }) => isUp)) node.height = MAIN.size - 1;
  }

  private serve(name: string, node: FakeNode): NamedNode {
    const readHead = async () => {
      if (!node.isUp) throw DOWN;
      return node.height;
    };
    const live: LiveNode = {
      readHead,
      readHash: async (number) => (number <= (await readHead()) ? node.blocks.get(number)?.hash() : undefined),
      readConfig: async () => undefined,
      async *streamBlocks(first) {
        yield node.blocks.get(first)?.bytes ?? new Uint8Array();
      },
      ask: async (method) => {
        const answers: Record<string, unknown> = {
          eth_blockNumber: node.height,
          eth_getBlockByNumber: { number: node.height, timestamp: this.isProducing ? NOW.getTime() / 1000 : 0 },
          net_peerCount: node.peerCount,
          net_enode: node.id && `enode://${node.id}@127.0.0.1:30303`,
        };
        return node.isUp ? answers[method] : undefined;
      },
    };
    return { name, isMonitor: node.isMonitor === true, open: async () => live };
  }
}

function createWorldContext(cwd: string, now: () => Date): Context {
  const base = createTestContext({ cwd, env: {}, clock: { now } });
  const vault = new MemoryVault();
  const loaded = { configFile: '', configText: '', config: CONFIG, path: base.resolvePath, secrets: {} as never };
  return { ...createContext(base, loaded), openVault: async () => vault, readTrustedKeys: async () => [] };
}
