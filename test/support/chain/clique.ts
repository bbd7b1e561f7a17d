import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { type GethNode, runGeth, startGeth } from './geth.ts';

/** Three signers of one chain, a block a second, on this machine. */
export interface CliqueNetwork {
  readonly nodes: readonly GethNode[];
  readonly genesis: string;
  /** Restarts a stopped signer, and connects it to the others. */
  restart(n: number): Promise<void>;
  stop(): Promise<void>;
}

/** Every command needs it: geth refuses a datadir that was created with another scheme. */
const SCHEME = '--state.scheme=hash';
const CHAIN_ID = 13_374;

/** Starts the network with throwaway keys. The caller removes `folder`. */
export async function startClique(binary: string, folder: string): Promise<CliqueNetwork> {
  const password = join(folder, 'password');
  await writeFile(password, 'of this test');
  const signers: { readonly datadir: string; readonly address: string }[] = [];
  for (const name of ['one', 'two', 'three'])
    signers.push(await createSignerAccount(binary, join(folder, name), password));
  const genesis = join(folder, 'genesis.json');
  await writeFile(genesis, JSON.stringify(buildCliqueGenesis(signers.map(({ address }) => address))));
  const nodes: GethNode[] = [];
  const stop = async () => void (await Promise.all(nodes.map((node) => node.stop())));
  try {
    for (const { datadir, address } of signers) {
      await runGeth(binary, [SCHEME, '--datadir', datadir, 'init', genesis]);
      nodes.push(await startSigner(binary, datadir, address, password));
    }
    await connectPeers(nodes);
    const restart = async (n: number) => {
      const signer = signers[n];
      if (signer === undefined) throw new RangeError(`there is no signer ${n}`);
      nodes[n] = await startSigner(binary, signer.datadir, signer.address, password);
      await connectPeers(nodes);
    };
    return { nodes, genesis, restart, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Starts a signer in each of these restored data directories, with the key in its file `signer.key`. */
export async function resumeClique(binary: string, datadirs: readonly string[], stops: AsyncDisposableStack) {
  const nodes: GethNode[] = [];
  for (const datadir of datadirs) {
    const password = join(datadir, 'password');
    await writeFile(password, 'of this test');
    const { address } = await importSignerAccount(binary, datadir, password);
    nodes.push(stops.adopt(await startSigner(binary, datadir, address, password), (node) => node.stop()));
  }

  await connectPeers(nodes);
  return nodes;
}

async function createSignerAccount(binary: string, datadir: string, password: string) {
  await mkdir(datadir, { recursive: true });
  await writeFile(join(datadir, 'signer.key'), randomBytes(32).toString('hex'), { mode: 0o600 });
  return importSignerAccount(binary, datadir, password);
}

async function importSignerAccount(binary: string, datadir: string, password: string) {
  const key = join(datadir, 'signer.key');
  const out = await runGeth(binary, [
    '--datadir',
    datadir,
    '--lightkdf',
    'account',
    'import',
    '--password',
    password,
    key,
  ]);
  const address = /\{([0-9a-f]{40})\}/.exec(out)?.[1];
  if (address === undefined) throw new Error(`no address in ${out}`);
  return { datadir, address };
}

async function startSigner(binary: string, datadir: string, address: string, password: string): Promise<GethNode> {
  const [port] = await reserveFreePorts(1);
  return startGeth(binary, datadir, [
    SCHEME,
    '--networkid',
    String(CHAIN_ID),
    '--port',
    String(port),
    '--nat',
    'extip:127.0.0.1',
    '--nodiscover',
    '--syncmode',
    'full',
    '--cache',
    '64',
    '--mine',
    '--miner.etherbase',
    `0x${address}`,
    '--unlock',
    `0x${address}`,
    '--password',
    password,
    '--allow-insecure-unlock',
  ]);
}

/** `static-nodes.json` is ignored by this version. */
async function connectPeers(nodes: readonly GethNode[]): Promise<void> {
  for (const node of nodes) {
    const { enode } = (await node.ask('admin_nodeInfo')) as { enode: string };
    for (const other of nodes) if (other !== node) await other.ask('admin_addPeer', enode);
  }
}

const forks = ['homestead', 'eip150', 'eip155', 'eip158', 'byzantium', 'constantinople', 'petersburg', 'istanbul'];

/** The extra data lists the signers in ascending order, between 32 bytes of vanity and 65 for a seal. */
export const buildCliqueGenesis = (signers: readonly string[]) => ({
  config: {
    chainId: CHAIN_ID,
    clique: { period: 1, epoch: 30_000 },
    berlinBlock: 0,
    londonBlock: 0,
    ...Object.fromEntries(forks.map((name) => [`${name}Block`, 0])),
  },
  difficulty: '0x1',
  gasLimit: '0x1c9c380',
  baseFeePerGas: '0x7',
  extraData: `0x${'00'.repeat(32)}${signers.toSorted().join('')}${'00'.repeat(65)}`,
  alloc: Object.fromEntries(signers.map((address) => [address, { balance: '0x3635c9adc5dea00000' }])),
});
