import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isQuorumWithoutConsensusEngine } from '#protocols/ethereum/restore/import-method.ts';
import { MAX_HASHES } from '#protocols/ethereum/restore/private-state.ts';
import { getLowercasedGenesisConfig, normalizeRules } from '#protocols/ethereum/restore/rules.ts';
import { type ChainClient, initChain } from './client.ts';
import { withRunningClient } from './running-client.ts';

/**
 * Whether GoQuorum's Tessera is known to have none of these payloads. GoQuorum assumes that a missing payload belongs
 * to other parties, so an import with an empty Tessera succeeds and builds no private state. False if the query fails.
 */
export const isTesseraMissingAllPayloads = async (...query: Parameters<typeof queryPayloads>): Promise<boolean> =>
  (await queryPayloads(...query)) === 'none';

/** A script around the client may connect it to Tessera. So only GoQuorum's own answer rules private state out. */
export async function mayHoldPrivateState(
  chain: ChainClient,
  genesis: unknown,
  hashes: readonly string[],
): Promise<boolean> {
  if (chain.client !== 'quorum') return existsSync(join(chain.places.datadir, 'private'));
  const answer = await queryPayloads(chain, genesis, hashes);
  return answer === 'none' ? hashes.length >= MAX_HASHES : answer !== 'no-tessera';
}

const NO_TESSERA = /transaction ?manager is not (enabled|in use)/i;

/** Undefined if the client does not tell. */
async function queryPayloads(
  chain: ChainClient,
  genesis: unknown,
  payloadHashes: readonly string[],
): Promise<'some' | 'none' | 'no-tessera' | undefined> {
  const rules = getLowercasedGenesisConfig(genesis);
  // Skips chains with multiple private states (`isMPS`): Tessera would answer for one tenant only.
  if (chain.client !== 'quorum' || payloadHashes.length === 0 || rules['ismps'] === true) return undefined;
  // Queries through a throwaway Istanbul chain: a Raft node cannot both reach Tessera and keep Raft's port closed.
  const config = isQuorumWithoutConsensusEngine(chain.client, genesis) ? { ...rules, istanbul: {} } : rules;
  const places = { ...chain.places, datadir: join(chain.work, 'payloads'), genesis: join(chain.work, 'payloads.json') };
  await writeFile(places.genesis, JSON.stringify({ ...normalizeRules(genesis), config }));
  try {
    await initChain({ ...chain, places });
    return await withRunningClient({ ...chain, places }, 'query', async (call) => {
      for (const hash of payloadHashes) {
        const outcome = await call('eth_getQuorumPayload', hash);
        if ('error' in outcome) return NO_TESSERA.test(outcome.error.message) ? 'no-tessera' : undefined;
        if (outcome.result !== '0x') return 'some';
      }
      return 'none';
    });
  } finally {
    await rm(places.datadir, { recursive: true, force: true });
  }
}
