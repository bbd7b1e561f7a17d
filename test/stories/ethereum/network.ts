import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { createAccount, signTransfer, toQuantity } from '../../fakes/quorum/accounts.ts';
import type { Clock, Consensus, Driver } from './driver.ts';
import { buildGenesis, CHAIN_ID, type GenesisSpec } from './genesis.ts';
import { type Block, createNode, type Node } from './node.ts';

export interface NetworkSpec extends Pick<GenesisSpec, 'consensus' | 'contract'> {
  /** Positions among the nodes. Default: all three. */
  readonly validators?: readonly number[];
  readonly laterValidators?: readonly number[];
  /** Changes the genesis before the first start. */
  readonly editGenesis?: (genesis: Record<string, unknown>, validators: readonly string[]) => void;
}

/** A transaction that a node has confirmed. */
export interface Payment {
  readonly hash: string;
  readonly value: bigint;
  readonly blockNumber: number;
  readonly blockHash: string;
}

/** Three nodes in a temporary folder, and a user who remembers each confirmed payment. */
export interface Network extends AsyncDisposable {
  readonly folder: string;
  readonly consensus: Consensus;
  readonly driver: Driver;
  readonly clock: Clock;
  readonly nodes: readonly [Node, Node, Node];
  /** The confirmed payments that `expectOneLedger` requires on every node. */
  readonly payments: Payment[];
  readonly startAll: () => Promise<void>;
  /** Polls until `probe` gives neither undefined, null nor false. */
  waitUntil<T>(what: string, probe: () => Promise<T | undefined | null | false>): Promise<T>;
  wait(seconds: number): Promise<void>;
  /** Waits until the nodes have this block. Default: all running nodes. */
  waitForBlock(number: number, nodes?: readonly Node[]): Promise<void>;
  /** Sends a transaction, and waits until that node confirms it. Default: a payment. */
  send(node: Node, call?: { readonly to: string; readonly data: string }): Promise<Payment>;
  /** The oracle: the nodes (default: all) reach one head, and have every confirmed payment and the balance from them. */
  expectOneLedger(nodes?: readonly Node[]): Promise<Block>;
}

const PAYEE = `0x${'ee'.repeat(20)}`;
/** A node waits up to 10 s before it syncs, and a round that fails doubles its timeout. */
const MAX_WAIT_MS = 240_000;

export async function startNetwork(driver: Driver, clock: Clock, spec: NetworkSpec): Promise<Network> {
  const { consensus } = spec;
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-story-'));
  const genesis = join(folder, 'genesis.json');
  const payer = createAccount();
  const payments: Payment[] = [];

  async function addNode(name: string): Promise<Node> {
    const [rpc = 0, p2p = 0, raft = 0] = await reserveFreePorts(3);
    const datadir = join(folder, name);
    return createNode(
      { name, account: createAccount(), datadir, genesis, consensus, ports: { rpc, p2p, raft } },
      driver,
    );
  }
  const nodes = [await addNode('bank-a'), await addNode('bank-b'), await addNode('bank-c')] as const;

  async function waitUntil<T>(what: string, probe: () => Promise<T | undefined | null | false>): Promise<T> {
    const deadline = clock.now().getTime() + MAX_WAIT_MS;
    for (;;) {
      const found = await probe();
      if (found !== undefined && found !== null && found !== false) return found;
      if (clock.now().getTime() > deadline) throw new Error(`timed out: ${what}; ${await describeHeights(nodes)}`);
      await clock.tick();
    }
  }

  async function waitForBlock(number: number, some: readonly Node[] = nodes.filter((node) => node.isRunning())) {
    for (const node of some) {
      await waitUntil(`block ${number} on ${node.name}`, async () => (await node.readHeight()) >= number);
    }
  }

  let lastValue = 0n;
  async function send(node: Node, call?: { readonly to: string; readonly data: string }): Promise<Payment> {
    const nonce = Number(await node.call('eth_getTransactionCount', payer.address, 'latest'));
    // No two payments are equal, so a lost one cannot be replaced by a later one.
    const value = call === undefined ? ++lastValue : 0n;
    const raw = signTransfer({ nonce, value, to: PAYEE, data: '0x', ...call }, CHAIN_ID, payer);
    const hash = await node.call<string>('eth_sendRawTransaction', raw);
    const receipt = await waitUntil(`a receipt from ${node.name}`, () => readReceipt(node, hash));
    const payment = { hash, value, blockNumber: Number(receipt.blockNumber), blockHash: receipt.blockHash };
    payments.push(payment);
    return payment;
  }

  async function expectOneLedger(some: readonly Node[] = nodes): Promise<Block> {
    const height = Math.max(...(await Promise.all(some.map((node) => node.readHeight()))));
    await waitForBlock(height, some);
    const head = await (some[0] ?? nodes[0]).readBlock(height);
    const balance = payments.reduce((sum, { value }) => sum + value, 0n);
    for (const node of some) {
      const receipts = await Promise.all(payments.map(({ hash }) => readReceipt(node, hash)));
      expect({
        node: node.name,
        confirmedIn: receipts.map((receipt) => receipt?.blockHash),
        balance: await node.call('eth_getBalance', PAYEE, 'latest'),
        head: await node.readBlock(height),
      }).toEqual({
        node: node.name,
        confirmedIn: payments.map(({ blockHash }) => blockHash),
        balance: toQuantity(balance),
        head,
      });
    }
    return head;
  }

  async function startAll(): Promise<void> {
    // One after the other: a node whose first dial fails tries again only after half a minute.
    // Besu's validators start together, because one that waits doubles its timeout in each round.
    if (driver.client === 'besu') await Promise.all(nodes.map((node) => node.start()));
    else for (const node of nodes) await node.start();
  }

  async function dispose(): Promise<void> {
    await Promise.all(nodes.map((node) => node.stop()));
    await rm(folder, { recursive: true, force: true });
  }

  const listAddresses = (positions: readonly number[]): string[] =>
    nodes.filter((_, position) => positions.includes(position)).map(({ account }) => account.address);
  const genesisSpec: GenesisSpec = {
    consensus,
    payer: payer.address,
    validators: listAddresses(spec.validators ?? [0, 1, 2]),
    ...(spec.contract && { contract: spec.contract }),
    ...(spec.laterValidators && { laterValidators: listAddresses(spec.laterValidators) }),
  };
  try {
    const built = buildGenesis(genesisSpec, driver);
    spec.editGenesis?.(built, genesisSpec.validators);
    await writeFile(genesis, JSON.stringify(built));
    await Promise.all(nodes.map((node) => node.init().then(() => node.installFiles(nodes))));
    await startAll();
  } catch (error) {
    await dispose();
    throw error;
  }
  return {
    folder,
    consensus,
    driver,
    clock,
    nodes,
    payments,
    startAll,
    waitUntil,
    async wait(seconds) {
      const end = clock.now().getTime() + seconds * 1000;
      while (clock.now().getTime() < end) await clock.tick();
    },
    waitForBlock,
    send,
    expectOneLedger,
    [Symbol.asyncDispose]: dispose,
  };
}

function readReceipt(node: Node, hash: string): Promise<{ blockNumber: string; blockHash: string } | null> {
  return node.call('eth_getTransactionReceipt', hash);
}

async function describeHeights(nodes: readonly Node[]): Promise<string> {
  const heights = nodes.map(async (node) => `${node.name} ${await node.readHeight().catch(() => 'is down')}`);
  return (await Promise.all(heights)).join(', ');
}
