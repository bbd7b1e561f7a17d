// A plugin of each real node in the stories: its Bitcoin backend, and the one that keeps it running while it stops.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import {
  createMessageSplitter,
  parseMessage,
  serializeMessage,
} from '#ledgers/lightning/replication/plugin/messages.ts';
import { RegtestChain } from './regtest-chain.ts';

interface Params {
  readonly height: number;
  readonly txid: string;
  readonly vout: number;
  readonly tx: string;
}

const chain = new RegtestChain(process.env['REGTEST_CHAIN'] ?? '');

/** The height of a bitcoind in its initial block download. A plugin runs in the folder of the node's network. */
const readDownloadedHeight = (): number | undefined =>
  existsSync('../bitcoind-height') ? Number(readFileSync('../bitcoind-height', 'utf8')) : undefined;

const BACKEND: Record<string, (params: Params) => unknown> = {
  getchaininfo: () => {
    const height = chain.readBlocks().length - 1;
    const downloaded = readDownloadedHeight();
    return { chain: 'regtest', headercount: height, blockcount: downloaded ?? height, ibd: downloaded !== undefined };
  },
  estimatefees: () => ({ feerate_floor: 1000, feerates: [2, 6, 12, 100].map((blocks) => ({ blocks, feerate: 4000 })) }),
  getrawblockbyheight: ({ height }) => {
    const block = height > (readDownloadedHeight() ?? height) ? undefined : chain.readBlocks()[height];
    return { blockhash: block?.id ?? null, block: block?.hex ?? null };
  },
  getutxout: ({ txid, vout }) => chain.findUnspent(txid, vout) ?? { amount: null, script: null },
  sendrawtransaction: ({ tx }) => {
    chain.submit(tx);
    return { success: true, errmsg: '' };
  },
};

const MANIFEST = {
  options: [],
  rpcmethods: Object.keys(BACKEND).map((name) => ({ name, usage: '', description: name })),
  subscriptions: ['shutdown'],
  dynamic: false,
  nonnumericids: true,
};

function endUnlessHeld(): void {
  writeFileSync('stopping', '');
  setInterval(() => existsSync('hold') || process.exit(), 20);
}

const cut = createMessageSplitter();
process.stdin.on('end', () => process.exit());
process.stdin.on('data', (chunk: Buffer) => {
  for (const { id, method = '', params } of cut(chunk).map(parseMessage)) {
    if (method === 'shutdown') endUnlessHeld();
    const result = method === 'getmanifest' ? MANIFEST : (BACKEND[method]?.(params as Params) ?? {});
    if (id !== undefined) process.stdout.write(serializeMessage({ id, result }));
  }
});
