import { hostname, networkInterfaces } from 'node:os';
import { isLoopbackHost } from '#core/parsing/loopback.ts';

/** Whether a name or an address means this machine, whose addresses are `own`. Names are not resolved. */
export const isThisMachine = (host: string, own: readonly string[] = listOwnAddresses()): boolean =>
  isLoopbackHost(host) || [hostname(), '0.0.0.0', '::', '::1', ...own].includes(host.replace(/^\[|\]$/g, ''));

const listOwnAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []);
