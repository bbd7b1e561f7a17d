import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type SupervisedProgram, startSupervisedProgram } from '#io/process/supervised-program.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import type { Driver, NodeSetup, StartOptions } from './driver.ts';

export interface Block {
  readonly number: number;
  readonly hash: string;
  readonly timestamp: number;
}

/** One node, running or not. */
export interface Node extends NodeSetup {
  readonly url: string;
  readonly enode: string;
  isRunning(): boolean;
  /** Rejects with the node's error, or with its last output if it has ended. */
  call<T>(method: string, ...params: readonly unknown[]): Promise<T>;
  readHeight(): Promise<number>;
  readBlock(number: number): Promise<Block>;
  /** Creates an empty chain. */
  init(): Promise<void>;
  /** Writes the node's key and its list of peers, which chain files do not contain. */
  installFiles(peers: readonly Node[]): Promise<void>;
  /** Resolves when the node answers. */
  start(options?: StartOptions): Promise<void>;
  stop(): Promise<void>;
  /** Kills the node, as a power cut does. */
  crash(): Promise<void>;
  /** Stops the node and deletes its data directory. */
  lose(): Promise<void>;
}

export function createNode(setup: NodeSetup, driver: Driver): Node {
  const { name, account, datadir, ports } = setup;
  const url = `http://127.0.0.1:${ports.rpc}`;
  const raftPort = setup.consensus === 'raft' ? `&raftport=${ports.raft}` : '';
  let program: SupervisedProgram | undefined;
  let lastOutput: string | undefined;

  const pidFile = `${datadir}.pid`;
  const command = ['/bin/sh', '-c', 'echo $$ > "$0" && exec "$@"', pidFile, driver.binary, ...driver.args];
  const launch = (args: readonly string[]): SupervisedProgram =>
    startSupervisedProgram([...command, ...args], { ...process.env, ...driver.environment });

  async function call<T>(method: string, ...params: readonly unknown[]): Promise<T> {
    if (lastOutput !== undefined) throw new Error(`${name} has ended: ${lastOutput}`);
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: JSON.stringify({ jsonrpc: '2.0', id: 1, method, params }),
    });
    const { result, error } = (await response.json()) as { result: T; error?: { message: string } };
    if (error !== undefined) throw new Error(`${name}: ${method}: ${error.message}`);
    return result;
  }

  const readHeight = async (): Promise<number> => Number(await call('eth_blockNumber'));

  async function stop(): Promise<void> {
    await program?.stop();
    program = undefined;
  }

  return {
    ...setup,
    url,
    enode: `enode://${account.id}@127.0.0.1:${ports.p2p}?discport=0${raftPort}`,
    isRunning: () => program !== undefined,
    call,
    readHeight,
    stop,
    async readBlock(number) {
      const block = await call<Block>('eth_getBlockByNumber', `0x${number.toString(16)}`, false);
      return { number, hash: block.hash, timestamp: Number(block.timestamp) };
    },
    async init() {
      const args = driver.buildInitArgs(setup);
      if (args === undefined) return;
      const { status, stderr } = await launch(args).ended;
      if (status !== 0) throw new Error(`${name}: init exits with ${status}: ${stderr}`);
    },
    async installFiles(peers) {
      const keyFile = join(datadir, driver.keyFile);
      await mkdir(dirname(keyFile), { recursive: true });
      await writeFile(keyFile, Buffer.from(account.key).toString('hex'), { mode: 0o600 });
      await writeFile(join(datadir, 'static-nodes.json'), JSON.stringify(peers.map(({ enode }) => enode)));
    },
    async start(options = {}) {
      lastOutput = undefined;
      program = launch([...(await driver.prepareStartArgs(setup, options)), ...(options.args ?? [])]);
      void program.ended.then(({ stderr }) => (lastOutput = stderr));
      const probe = () =>
        readHeight().catch((error: unknown) => {
          if (lastOutput !== undefined) throw error;
          return undefined;
        });
      await pollUntilDefined(probe, `an answer of ${name}`, driver.client === 'besu' ? 500 : 20);
    },
    async crash() {
      process.kill(Number(await readFile(pidFile, 'utf8')), 'SIGKILL');
      await stop();
    },
    async lose() {
      await stop();
      await rm(datadir, { recursive: true, force: true });
    },
  };
}
