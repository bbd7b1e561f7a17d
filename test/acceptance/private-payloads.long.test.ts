import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { Client } from 'pg';
import { ComponentName, Fence, NetworkName, Slot } from '#core/names.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { captureDatabase } from '#features/backup/capture/database-capture.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { tessera } from '#protocols/ethereum/tessera/tessera.ts';
import { getAttemptPrefix, getChainFileKey } from '#vault/layout/layout.ts';
import { openDecodedArtifactStream } from '#vault/transfer/artifact.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { collect } from '../support/bytes.ts';
import {
  buildPrivateChain,
  listPayloadHashes,
  type PrivateLoad,
  startPrivateLoad,
  TESSERA_SCHEMA,
} from '../support/chain/private-payloads.ts';
import { CHAIN_NODE, createHistoryRunner, type HistoryFixture } from '../support/chain/toy-history.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { IS_LONG_RUN } from '../support/seeds.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const ROUNDS = IS_LONG_RUN ? 20 : 2;
/** A question of the dump has at most 1000 rows in its answer; a round that gets so far fails, and says so. */
const MOST_BLOCKS = 900;
const rounds = Array.from({ length: ROUNDS }, (_, n) => `round-${n + 1}`);

describeWithPostgres(`a node of a chain with private transactions, ${ROUNDS} times`, () => {
  let server: ThrowawayPostgres;
  let client: Client;
  beforeAll(async () => {
    server = await startTestPostgres();
    client = await connectPostgres(server.url('postgres'));
    await client.query(TESSERA_SCHEMA);
  });
  afterAll(async () => {
    await client.end();
    await server.stop();
  });

  const dump = async (vault: MemoryVault, slot: string): Promise<readonly Artifact[]> => {
    const order = {
      network: NetworkName.parse('acme'),
      node: CHAIN_NODE,
      protocol: 'tessera',
      slot: Slot.parse(slot),
      fence: Fence.parse(1),
      component: ComponentName.parse('tessera'),
      role: 'tessera',
      prefix: getAttemptPrefix(CHAIN_NODE, slot, 1),
    };
    const ports = { vault, encryption: noEncryption, clock: { now: () => new Date() }, env: process.env, ledger: {} };
    const database = {
      source: { url: server.url('postgres') },
      protocol: tessera,
      registered: undefined,
      bytesPerSecond: undefined,
    };
    const watch = { signal: AbortSignal.any([]), progress: () => {} };
    return (await captureDatabase(database, order, ports, watch)).artifacts;
  };

  const heldBy = async (vault: MemoryVault, [artifact]: readonly Artifact[]): Promise<Set<string>> => {
    if (artifact === undefined) throw new Error('the dump left no artifact');
    const query = { table: 'encrypted_transaction', columns: ['hash'], max: 'timestamp' };
    const { facts } = await summarizeDump(artifact.content, openDecodedArtifactStream(vault, artifact), [query]);
    const [answer] = facts['encrypted_transaction'] ?? [];
    if (answer?.status !== 'rows') throw new Error(`the dump answers ${answer?.status}`);
    return new Set(answer.rows.map(({ hash }) => (hash ?? '').replace(/^\\x/, '')));
  };

  const exported = async ({ vault, records }: HistoryFixture): Promise<string[]> => {
    const found: string[] = [];
    for (const { node, file } of await records()) {
      found.push(...listPayloadHashes(await collect(vault.read(getChainFileKey(node, file.name)))));
    }
    return found;
  };

  interface Round {
    readonly slot: string;
    readonly vault: MemoryVault;
    readonly history: HistoryFixture;
    readonly load: PrivateLoad;
  }
  type Order = (round: Round) => Promise<readonly Artifact[]>;

  /** The payloads that blocks in the history name, and those of them that are not in the dump. */
  async function lost(slot: string, order: Order): Promise<{ named: number; missing: number }> {
    await client.query('TRUNCATE encrypted_transaction');
    const vault = new MemoryVault();
    const history = await createHistoryRunner(
      { vault, keys: generateKeys(), network: 'acme', now: () => new Date() },
      1,
      {
        blocksPerFile: 50,
      },
    );
    const load = startPrivateLoad(client, await buildPrivateChain(MOST_BLOCKS), history.node);
    try {
      await load.until(20);
      const artifacts = await order({ slot, vault, history, load });
      const named = await exported(history);
      const held = await heldBy(vault, artifacts);
      return { named: named.length, missing: named.filter((hash) => !held.has(hash)).length };
    } finally {
      await load.stop();
    }
  }

  const chainFirst: Order = async ({ slot, vault, history }) => {
    await history.run(slot);
    return dump(vault, slot);
  };
  const payloadsFirst: Order = async ({ slot, vault, history, load }) => {
    const artifacts = await dump(vault, slot);
    await load.until(load.head + 1);
    await history.run(slot);
    return artifacts;
  };

  test('dumping the private transaction store after a chain’s blocks saves all their private data', async () => {
    for (const slot of rounds) {
      const { named, missing } = await lost(slot, chainFirst);
      expect(named).toBeGreaterThan(20);
      expect({ slot, missing }).toEqual({ slot, missing: 0 });
    }
  });

  test('private transactions are missing from a backup that saves them before the chain’s blocks', async () => {
    for (const slot of rounds) {
      const { missing } = await lost(slot, payloadsFirst);
      expect({ slot, some: missing > 0 }).toEqual({ slot, some: true });
    }
  });
});
