import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import {
  type BitcoindState,
  type Invoice,
  type Lightningd,
  type Network,
  PUSHED_SAT,
  type Settlement,
} from './driver.ts';
import { LoopDisk } from './loop-disk.ts';
import { RealNode } from './real-node.ts';
import { RegtestChain } from './regtest-chain.ts';

const CHANNEL_SAT = 1_000_000;

interface Funds {
  readonly outputs: readonly { readonly amount_msat: number; readonly status: string }[];
}

async function readOnchainSat(node: RealNode): Promise<number> {
  const { outputs } = await node.call<Funds>('listfunds');
  return outputs.reduce((sum, each) => sum + (each.status === 'confirmed' ? each.amount_msat / 1000 : 0), 0);
}

export interface RealNetwork extends Network {
  /** A temporary folder that allows programs. */
  readonly folder: string;
  /** `wrapper`: a command that runs lightningd, such as `unshare`. */
  start(dir: string, command?: string, wrapper?: readonly string[]): Promise<RealNode>;
}

/** Real nodes of this program, on a chain of their own. */
export async function createRealNetwork(program: string): Promise<RealNetwork> {
  const root = mkdtempSync(join(tmpdir(), 'ln-'));
  const chain = new RegtestChain(root);
  chain.mine(101);
  const helper = join(root, 'helper-plugin');
  const script = `#!/bin/sh\nexec '${process.execPath}' '${join(import.meta.dirname, 'helper-plugin.ts')}'\n`;
  writeFileSync(helper, script, { mode: 0o755 });

  const nodes: RealNode[] = [];
  const disks: LoopDisk[] = [];
  const find = (node: Lightningd): RealNode => nodes.find((each) => each === node) as RealNode;
  const start = async (
    dir: string,
    port?: number,
    command?: string,
    wrapper?: readonly string[],
  ): Promise<RealNode> => {
    const [free = 0] = await reserveFreePorts(1);
    const node = await RealNode.start({ program, dir, port: port ?? free, chain: root, helper, command, wrapper });
    nodes.push(node);
    return node;
  };
  const [peerPort = 0] = await reserveFreePorts(1);
  let peer = await start(join(root, 'peer'), peerPort);

  async function fund(node: RealNode, sat: number, blocks: number): Promise<void> {
    chain.fund((await node.call<{ bech32: string }>('newaddr', { addresstype: 'bech32' })).bech32, sat);
    chain.mine(blocks);
    for (const each of [node, peer])
      await each.waitFor('the blocks', async () => {
        const { blockheight } = await each.call<{ blockheight: number }>('getinfo');
        return blockheight === chain.readBlocks().length - 1 || undefined;
      });
  }

  /** The node connects to the peer, so that it also finds it again while it stops, and on a new machine. */
  async function openChannel(node: RealNode): Promise<void> {
    await fund(peer, 2 * CHANNEL_SAT, 1);
    await node.call('connect', { id: peer.id, host: '127.0.0.1', port: peerPort });
    await peer.call('fundchannel', { id: node.id, amount: CHANNEL_SAT, push_msat: PUSHED_SAT * 1000, announce: false });
    chain.mine();
    for (const each of [node, peer])
      await each.waitFor(
        'the channel',
        async () => (await each.readChannel())?.state === 'CHANNELD_NORMAL' || undefined,
      );
  }

  async function pay(node: RealNode, { sat, hash, secret }: Invoice): Promise<boolean> {
    const { alias } = (await peer.readChannel()) as { alias?: { local?: string } };
    const route = [{ id: node.id, channel: alias?.local, amount_msat: sat * 1000, delay: 100 }];
    const isPaid = await peer.waitFor('the payment', async () => {
      if (node.hasEnded) return false;
      try {
        await peer.call('sendpay', { route, payment_hash: hash, payment_secret: secret, amount_msat: sat * 1000 });
        await peer.call('waitsendpay', { payment_hash: hash, timeout: 2 });
        return true;
      } catch {
        // The node hangs up once when it begins to stop.
        return undefined;
      }
    });
    await peer.waitFor(
      'the last commitment',
      async () => node.hasEnded || (await peer.readChannel())?.htlcs.length === 0 || undefined,
    );
    return isPaid;
  }

  async function splice(node: RealNode): Promise<void> {
    const before = await peer.readChannel();
    await peer.call('splicein', { channel: before?.channel_id, amount: String(CHANNEL_SAT / 10) });

    for (const each of [node, peer])
      await each.waitFor('the splice', async () => {
        const channel = await each.readChannel();
        if (channel?.state === 'CHANNELD_NORMAL' && channel.short_channel_id !== before?.short_channel_id) return true;
        chain.mine();
        await sleep(1000);
        return undefined;
      });
  }

  function setBitcoind(dir: string, state: BitcoindState): void {
    const file = join(dir, 'bitcoind-height');
    mkdirSync(dir, { recursive: true });
    if (state === 'synchronized') return rmSync(file, { force: true });

    writeFileSync(file, String(state === 'far behind' ? 1 : chain.readBlocks().length - 1));
    chain.mine();
  }

  async function settle(node: RealNode): Promise<Settlement> {
    const before = await readOnchainSat(node);
    return node.waitFor('the funds', async () => {
      chain.mine();
      await sleep(1000);
      const status = (await peer.readChannel())?.status.join() ?? '';
      if (status.includes('illegal close')) return { isPenalized: true, onchainSat: 0 };
      const onchainSat = (await readOnchainSat(node)) - before;
      return onchainSat > 0 && status.includes('unilateral close') ? { isPenalized: false, onchainSat } : undefined;
    });
  }

  return {
    folder: root,
    peer: {
      openChannel: (node) => openChannel(find(node)),
      pay: (node, invoice) => pay(find(node), invoice),
      splice: (node) => splice(find(node)),
      forceClose: () => peer.forceClose(),
      stop: () => peer.stop(),
      start: async () => {
        peer = await start(join(root, 'peer'), peerPort);
      },
    },
    start: (dir, command, wrapper) => {
      for (const disk of disks) disk.sync();
      return start(dir, undefined, command, wrapper);
    },
    fund: (node, sat) => fund(find(node), sat, 40),
    readOnchainSat: (node) => readOnchainSat(find(node)),
    setBitcoind,
    addMachine: (dir) => void disks.push(new LoopDisk(dir)),
    cutPower: async (node) => {
      LoopDisk.cutPower(disks);
      await node.kill();
      for (const disk of disks) await disk.reboot();
    },
    settle: (node) => settle(find(node)),
    [Symbol.asyncDispose]: async () => {
      for (const node of nodes) await node.kill();
      for (const disk of disks) await disk[Symbol.asyncDispose]();
      rmSync(root, { recursive: true });
    },
  };
}
