import { RLP } from '@ethereumjs/rlp';
import { toBytes } from './accounts.ts';
import { type Block, decodeBlock, EMPTY_ROOT, type Engine, type ExecutedBlock, NO_OMMERS } from './blocks.ts';
import { type AccountState, computeStateRoot, readContractValidators } from './state.ts';

interface BftSettings {
  readonly blockperiodseconds?: number;
  readonly validatorcontractaddress?: string;
  readonly validators?: readonly string[];
}

export interface ChainConfig {
  readonly chainId: number;
  readonly qbft?: BftSettings;
  readonly ibft?: BftSettings;
  readonly istanbul?: object;
  readonly transitions?: readonly (BftSettings & { readonly block: number })[];
}

export interface Genesis {
  readonly config: ChainConfig;
  readonly difficulty: string;
  readonly gasLimit: string;
  readonly timestamp: string;
  readonly extraData: string;
  readonly mixHash: string;
  readonly alloc: Readonly<Record<string, Partial<Pick<AccountState, 'code' | 'storage'>> & { balance: string }>>;
}

/** What a process checks blocks by. */
export interface Rules {
  readonly config: ChainConfig;
  /** From `--istanbul.blockperiod`. A period in the config wins. */
  readonly defaultPeriod: number;
  /** Only a running node can call a contract. */
  readonly canCall: boolean;
}

export function detectEngine({ qbft, ibft, istanbul }: ChainConfig): Engine {
  if (qbft !== undefined) return 'qbft';
  return (ibft ?? istanbul) === undefined ? 'raft' : 'ibft';
}

export function buildGenesisBlock(genesis: Genesis): ExecutedBlock {
  const state = new Map(
    Object.entries(genesis.alloc).map(([address, { balance, code = '0x', storage = {} }]) => [
      address,
      { nonce: 0, balance: BigInt(balance), code, storage },
    ]),
  );
  const header = [
    new Uint8Array(32),
    NO_OMMERS,
    new Uint8Array(20),
    computeStateRoot(state),
    EMPTY_ROOT,
    EMPTY_ROOT,
    new Uint8Array(256),
    BigInt(genesis.difficulty),
    0,
    BigInt(genesis.gasLimit),
    0,
    BigInt(genesis.timestamp),
    toBytes(genesis.extraData),
    toBytes(genesis.mixHash),
    new Uint8Array(8),
  ];
  return { ...decodeBlock(RLP.encode([header, [], []]), detectEngine(genesis.config)), state };
}

/** The engine's settings with the transitions up to a block. */
export function resolveSettings({ qbft, ibft, transitions = [] }: ChainConfig, number: number): BftSettings {
  return Object.assign({}, qbft ?? ibft, ...transitions.filter(({ block }) => block <= number));
}

export const resolvePeriod = ({ config, defaultPeriod }: Rules, number: number): bigint =>
  BigInt(resolveSettings(config, number).blockperiodseconds ?? defaultPeriod);

/** Returns the validators for the block after `parent`. Voting is not modelled. */
export function resolveValidators(rules: Rules, genesis: Block, parent: ExecutedBlock): readonly string[] {
  const { validatorcontractaddress: contract, validators } = resolveSettings(rules.config, parent.number);
  if (contract === undefined) return validators ?? genesis.listed;
  if (!rules.canCall) throw new Error('the method eth_call does not exist/is not available');
  return readContractValidators(parent.state, contract);
}

export const countQuorum = (validators: readonly string[]): number => Math.ceil((2 * validators.length) / 3);

/** Throws GoQuorum's error for a block that breaks a rule of QBFT or IBFT. */
export function verifyBlock(block: Block, parent: Block, validators: readonly string[], rules: Rules): void {
  if (detectEngine(rules.config) === 'raft') return;
  if (block.timestamp < parent.timestamp + resolvePeriod(rules, parent.number + 1))
    throw new Error('invalid timestamp');
  const areValidators = block.signers.every((signer) => validators.includes(signer));
  if (!areValidators || block.signers.length < countQuorum(validators)) throw new Error('invalid committed seals');
}
