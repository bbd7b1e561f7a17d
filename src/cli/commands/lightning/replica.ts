import { type Command, InvalidArgumentError, Option } from 'commander';
import { type ReplicaRequest, runReplica } from '../../../features/lightning/use-cases/replica.ts';
import { createBaseContext } from '../../base-context.ts';
import type { HandlerFactory } from '../../command.ts';
import { parseHours, parsePositive } from './options.ts';

type PinsByNode = ReadonlyMap<string, readonly string[]>;

export function defineReplica(command: Command, act: HandlerFactory): void {
  command
    .description('store every change to the nodes’ databases on this machine, until stopped')
    .option('--node <name=pin>', 'a node and its key fingerprint, from `lightning setup`; repeatable', collectNodePin)
    .option(
      '--reference <name=port>',
      'a node that uses Core Lightning’s own `backup` plugin, through an SSH tunnel to 127.0.0.1:PORT',
      collectReferencePort,
    )
    .addOption(
      new Option('--listen <host:port>', 'the address that nodes connect to')
        .argParser(parseListenAddress)
        .default({ port: 9740 }, 'port 9740 on every address'),
    )
    .option('--folder <path>', 'where the databases are stored', 'lightning-replica')
    .option('--compact-at <megabytes>', 'snapshot a node’s database after this much change', parsePositive, 256)
    .option('--verify-every <hours>', 'how often to rebuild and check each database', parseHours, 24)
    .option('--vault <url>', 'for a node without a second machine: each change waits until this vault has it, too')
    .option('--recipient <age1...>', 'with --vault: age public keys to encrypt the changes for')
    .option('--identity <file>', 'with --vault, on a new machine: the age identity that decrypts the vault')
    .action(act<ReplicaRequest>((cli, request) => runReplica(createBaseContext(cli), request)));
}

function collectNodePin(text: string, previous: PinsByNode = new Map()): PinsByNode {
  // The name is also used as a folder name.
  const [, name, pin] = /^([a-z0-9][\w.-]{0,63})=([0-9a-f]{64})$/i.exec(text) ?? [];
  if (name === undefined || pin === undefined)
    throw new InvalidArgumentError('it must be NAME=PIN, as `ledgerhold lightning setup` prints it on the node.');
  return new Map([...previous, [name, [...(previous.get(name) ?? []), pin.toLowerCase()]]]);
}

function collectReferencePort(
  text: string,
  previous: ReadonlyMap<string, number> = new Map(),
): ReadonlyMap<string, number> {
  const [, name, port] = /^([a-z0-9][\w.-]{0,63})=(\d{1,5})$/i.exec(text) ?? [];
  if (name === undefined || Number(port) > 65535) throw new InvalidArgumentError('it must be NAME=PORT.');
  return new Map([...previous, [name, Number(port)]]);
}

function parseListenAddress(text: string): ReplicaRequest['listen'] {
  const [, host, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(port) > 65535) throw new InvalidArgumentError('it must be HOST:PORT.');
  return { host, port: Number(port) };
}
