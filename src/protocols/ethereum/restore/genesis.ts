import * as z from 'zod';

const Transition = z.looseObject({ block: z.int() });
const Genesis = z.looseObject({ config: z.looseObject({ transitions: z.array(Transition).optional() }) });
const Istanbul = z.looseObject({ epoch: z.int().min(0).optional(), testQBFTBlock: z.int().min(0).nullish() });

/** The genesis for the import. `changed` is true if it differs from the network's file; block 0 stays the same. */
export interface ImportGenesis {
  readonly genesis: unknown;
  readonly changed: boolean;
}

/** The epoch that GoQuorum uses if the genesis has none, or 0. */
const DEFAULT_EPOCH = 30_000;

/**
 * The genesis with which GoQuorum imports the blocks of an old network. With `config.istanbul`, GoQuorum expects at
 * least 5 s between blocks, and no option changes that. `config.ibft` and `config.qbft` contain the period.
 * `testQBFTBlock` is the block at which the network changed to QBFT: 0 means from the start, N becomes a transition
 * (GoQuorum `eth/ethconfig/config.go`, `params/config.go`). No field of the block changes, so the genesis hash stays
 * the same. Any other genesis is returned unchanged. `blockPeriodSeconds` must not be longer than the shortest time
 * between two blocks.
 */
export function convertLegacyIstanbulGenesisForImport(genesis: unknown, blockPeriodSeconds = 1): ImportGenesis {
  const parsed = Genesis.safeParse(genesis);
  if (!parsed.success) return { genesis, changed: false };
  const { istanbul, ...config } = parsed.data.config;
  const old = Istanbul.safeParse(istanbul);
  if (!old.success || 'ibft' in config || 'qbft' in config) return { genesis, changed: false };
  const { epoch = 0, testQBFTBlock, ...rest } = old.data;
  const bft = { epochlength: epoch === 0 ? DEFAULT_EPOCH : epoch, blockperiodseconds: blockPeriodSeconds, ...rest };
  const withEngine = (engine: object) => ({
    genesis: { ...parsed.data, config: { ...config, ...engine } },
    changed: true,
  });
  if (testQBFTBlock === 0) return withEngine({ qbft: bft });
  if (testQBFTBlock === undefined || testQBFTBlock === null) return withEngine({ ibft: bft });
  const moved = { block: testQBFTBlock, algorithm: 'qbft' };
  // GoQuorum accepts transitions only in the order of their blocks.
  const transitions = [...(config.transitions ?? []), moved].toSorted((a, b) => a.block - b.block);
  return withEngine({ ibft: bft, transitions });
}
