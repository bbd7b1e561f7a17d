import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { createBlockVerifier, type OnHeader } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { createHeaderObserver } from '#protocols/ethereum/genesis/observe.ts';
import { readRuleSchedule } from '#protocols/ethereum/genesis/schedule.ts';
import { parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createSealRules } from '#protocols/ethereum/seals/seal-check.ts';
import { createAccount } from '#test/fakes/quorum/accounts.ts';
import { buildQbftChain } from '#test/support/chain/qbft-chain.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const BLOCKS = chooseSize(5000, 20);
const ROUNDS = chooseSize(5, 1);
const MAX_RATIO = 1.05;

/**
 * Measures what the comparison with the genesis adds to the verification of an export. Empty blocks with a single seal
 * are the worst case, and fetching and storing them is left out.
 */
export async function run(): Promise<BenchResult> {
  const { genesis, blocks } = buildQbftChain([createAccount()], BLOCKS);
  const keccak = await createKeccak256();
  const consensus = parseConsensus(genesis);
  const schedule = readRuleSchedule('besu', genesis);
  if (consensus === undefined || schedule === undefined) throw new Error('the genesis has no rules');
  const sealRules = await createSealRules(keccak, consensus);

  /** Microseconds of processor time for a block. */
  function measure(compare?: OnHeader): number {
    const began = process.cpuUsage();
    const seals = sealRules.createCheck(undefined);
    const verifier = createBlockVerifier(keccak, 'auto', (bytes, layout) => {
      seals.onHeader(bytes, layout);
      compare?.(bytes, layout);
    });
    for (const block of blocks) verifier.block(block, 0, block.length, 0);
    seals.assertSealed();

    const { user, system } = process.cpuUsage(began);
    return (user + system) / blocks.length;
  }

  let without = Infinity;
  let ours = Infinity;
  for (let round = 0; round < ROUNDS; round += 1) {
    without = Math.min(without, measure());
    ours = Math.min(ours, measure(createHeaderObserver(schedule).onHeader));
  }

  return {
    name: 'genesis-rules',
    unit: 'µs/block',
    ours,
    peer: { name: 'blocks and seals alone', value: without },
    ratio: ours / without,
    limit: { name: `${MAX_RATIO} × blocks and seals alone`, value: MAX_RATIO * without },
  };
}
