import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { startMockGoQuorum } from '#test/fakes/quorum/goquorum.ts';
import { createGoQuorumDriver } from '#test/stories/ethereum/goquorum.ts';
import { startNetwork } from '#test/stories/ethereum/network.ts';
import { LightningSite } from '#test/support/lightning/changes.ts';
import { MultiChainSite } from '#test/support/multichain/changes.ts';

/** A story takes minutes, and each block costs its signatures. */
const BLOCK_SECONDS = 5;

/** The simulated nodes of four ledgers, all on loopback. The validator gets its databases from the stack. */
export async function startNodes(stops: AsyncDisposableStack) {
  return {
    validator: await startValidatorApi(stops),
    chain: await startChain(stops),
    multichain: stops.use(await MultiChainSite.create()),
    lightning: stops.use(await LightningSite.create()),
  };
}
export type Nodes = Awaited<ReturnType<typeof startNodes>>;

async function startValidatorApi(stops: AsyncDisposableStack) {
  const participant = createDemoParticipant('validator-1');
  const client = { clientId: 'backup', clientSecret: randomUUID(), audience: 'https://canton.network.global' };
  const oauth = await startOAuthServer({ ...client, now: () => new Date() });
  stops.defer(oauth.stop);

  const endpoint = await startValidatorEndpoint({ participant, accepts: oauth.accepts });
  stops.defer(endpoint.stop);
  const { clientSecret, ...login } = client;
  return { participant, endpoint, clientSecret, identities: { ...login, url: endpoint.url, tokenUrl: oauth.tokenUrl } };
}

/** Three QBFT validators. Their virtual time follows the real one, which the functions and the commands have. */
async function startChain(stops: AsyncDisposableStack) {
  const standIn = stops.use(await startMockGoQuorum());
  const ended = new AbortController();
  const followRealTime = async () => {
    while (!ended.signal.aborted) await (standIn.now().getTime() < Date.now() - 1000 ? standIn.tick() : sleep(100));
  };
  const following = followRealTime();
  stops.defer(() => {
    ended.abort();
    return following;
  });

  const clock = { now: standIn.now, tick: () => sleep(250) };
  const network = await startNetwork(createGoQuorumDriver(standIn.binary), clock, {
    consensus: 'qbft',
    editGenesis: (genesis) => {
      Object(genesis['config']).qbft.blockperiodseconds = BLOCK_SECONDS;
    },
  });
  return stops.use(network);
}
