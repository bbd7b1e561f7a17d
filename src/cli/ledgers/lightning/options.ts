import { InvalidArgumentError } from 'commander';
import type { ReplicaRequest } from '#ledgers/lightning/replication/use-cases/replica.ts';
import type { PluginSetupRequest } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { parseSecondsOption } from '#protocols/schema/values.ts';
import { parseAmountOfTime } from '../../options/durations.ts';

export const LIGHTNINGD_ARGUMENTS = ['[lightningd...]', 'after `--`: the arguments of lightningd'] as const;

export function parsePositive(optionValue: string | number): number {
  const number = Number(optionValue);
  if (!(number > 0)) throw new InvalidArgumentError('it must be a number greater than 0.');
  return number;
}

export const parseHours = (text: string): number => parsePositive(parseAmountOfTime(text, 3600));

export function parseWholeSeconds(text: string): number {
  const seconds = parseSecondsOption(text, 999_999);
  if (seconds === undefined)
    throw new InvalidArgumentError('it must be a number of seconds, or a duration such as 5m.');
  return seconds;
}

type PinsByNode = ReadonlyMap<string, readonly string[]>;

export function collectNodePin(text: string, previous: PinsByNode = new Map()): PinsByNode {
  // The name is also used as a folder name.
  const [, name, pin] = /^([a-z0-9][\w.-]{0,63})=([0-9a-f]{64})$/i.exec(text) ?? [];
  if (name === undefined || pin === undefined)
    throw new InvalidArgumentError('it must be NAME=PIN, as `ledgerhold lightning setup` prints it on the node.');
  return new Map([...previous, [name, [...(previous.get(name) ?? []), pin.toLowerCase()]]]);
}

export function collectReferencePort(
  text: string,
  previous: ReadonlyMap<string, number> = new Map(),
): ReadonlyMap<string, number> {
  const [, name, port] = /^([a-z0-9][\w.-]{0,63})=(\d{1,5})$/i.exec(text) ?? [];
  if (name === undefined || Number(port) > 65535) throw new InvalidArgumentError('it must be NAME=PORT.');
  return new Map([...previous, [name, Number(port)]]);
}

export function parseListenAddress(text: string): ReplicaRequest['listen'] {
  const [, host, port] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(port) > 65535) throw new InvalidArgumentError('it must be HOST:PORT.');
  return { host, port: Number(port) };
}

export function parseIntervalSeconds(text: string): number {
  const number = parseAmountOfTime(text, 1);
  if (!(number >= 1 && number <= 86_400)) throw new InvalidArgumentError('it must be from 1 to 86400 seconds.');
  return number;
}

export function parseReplicaOption(
  text: string,
  previous: PluginSetupRequest['replica'],
): PluginSetupRequest['replica'] {
  if (previous !== undefined) throw new InvalidArgumentError('a node has one replica, so give it once.');
  const [, host = '', port, pin = ''] = /^\[?(.+?)\]?:(\d{1,5})=([0-9a-f]{64})$/i.exec(text) ?? [];
  if (host === '') throw new InvalidArgumentError('it must be HOST:PORT=PIN, as the replica prints it.');
  return { host, port: Number(port), pin: pin.toLowerCase() };
}
