import { Option } from 'commander';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { CLIENTS } from '#protocols/ethereum/clients.ts';

export const CLIENT_OPTION = new Option('--client <client>', 'for a chain: the client to restore into').choices(
  CLIENTS,
);

export const BINARY_OPTION = [
  '--binary <program>',
  'for a chain: the client’s program; default: from the config',
] as const;

export const GENESIS_OPTION = ['--genesis <file>', 'for a chain: the genesis that its nodes run with'] as const;

export const NO_CHAIN = 'no chain is restored';

export const pickChainOptions = ({ client, binary, genesis, survivor, compare }: RestorePlanRequest): object => ({
  client,
  binary,
  genesis,
  survivor,
  compare,
});
