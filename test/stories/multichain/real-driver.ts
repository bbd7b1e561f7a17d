import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PROGRAM } from '../../support/cli/fixture.ts';
import { CHAIN, type Driver, type Machine } from './driver.ts';

/** By default a node listens on every address, looks for its own ones, and asks DNS for peers. */
const LOOPBACK_ONLY = ['-bind=127.0.0.1', '-discover=0', '-dnsseed=0', '-dns=0', '-upnp=0'];

/** The shortest block time that MultiChain takes, and empty blocks without end, so that time shows in the height. */
const FAST_CHAIN = ['-target-block-time=2', '-setup-first-blocks=2', '-mine-empty-rounds=-1'];

const runProgram: Driver['ledgerhold'] = (args, options) =>
  new Promise((resolve) => {
    execFile(process.execPath, [PROGRAM, ...args], options, (error, stdout, stderr) => {
      const exit = error === null ? 0 : Number(error.code ?? -1);
      resolve({ exit, stdout, stderr, json: () => JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '') });
    });
  });

/** `multichaind`: the program. `multichain-util` and `multichain-cli` are in the same folder. */
export function openRealDriver(multichaind: string): Driver {
  const running = new Map<Machine, ChildProcess>();
  let passes = 0;
  /** It has the chain's default ports, so the others need options. */
  let founder: Machine | undefined;
  const listPorts = (machine: Machine): string[] =>
    machine === founder ? [] : [`-port=${machine.peerPort}`, `-rpcport=${machine.rpcPort}`];
  const atHome = ({ home }: Machine) => ({ env: { ...process.env, HOME: home } });
  const run = async (program: string, machine: Machine, args: readonly string[]): Promise<string> => {
    const path = join(dirname(multichaind), program);
    return (await promisify(execFile)(path, args, atHome(machine))).stdout;
  };
  const cli: Driver['cli'] = (machine, args) => run('multichain-cli', machine, [...listPorts(machine), ...args]);
  const isResponding = (machine: Machine): Promise<boolean> =>
    cli(machine, [CHAIN, 'getblockcount']).then(
      () => true,
      () => false,
    );

  /** By itself a node tries a peer again only after minutes. `-addnode` would break a first start with `-initprivkey`. */
  async function connect(): Promise<void> {
    const machines = [...running.keys()];
    for (const [at, machine] of machines.entries()) {
      for (const { peerPort } of machines.slice(0, at)) {
        // It fails while a node starts or ends, and is repeated.
        await cli(machine, [CHAIN, 'addnode', `127.0.0.1:${peerPort}`, 'onetry']).catch(() => undefined);
      }
    }
  }

  async function start(machine: Machine, args: readonly string[]): Promise<string> {
    // Without -daemon, so that it stays a child of the test.
    const all = [...args.filter((arg) => arg !== '-daemon'), ...listPorts(machine), ...LOOPBACK_ONLY];
    const child = spawn(multichaind, all, atHome(machine));
    running.set(machine, child);
    child.once('close', () => running.get(machine) === child && running.delete(machine));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (output += String(data)));
    while (running.has(machine) && !(output.includes('Node ready') && (await isResponding(machine)))) await sleep(100);
    await connect();
    return output;
  }

  return {
    start,
    cli,
    ledgerhold: runProgram,
    create: async (machine, miningDiversity) => {
      founder = machine;
      const ports = [`-default-network-port=${machine.peerPort}`, `-default-rpc-port=${machine.rpcPort}`];
      const rules = [...FAST_CHAIN, `-mining-diversity=${miningDiversity}`];
      await run('multichain-util', machine, ['create', CHAIN, ...ports, ...rules]);
    },
    stop: async (machine, signal) => {
      const child = running.get(machine);
      if (child === undefined) return;
      const closed = once(child, 'close');
      child.kill(signal);
      await closed;
    },
    pass: async () => {
      passes += 1;
      if (passes % 10 === 0) await connect();
      await sleep(1000);
    },
    sleep: (seconds) => sleep(seconds * 1000),
  };
}
