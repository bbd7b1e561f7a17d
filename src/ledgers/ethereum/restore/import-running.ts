import { createReadStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { lacksResources } from '#io/process/resources.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { isMethodUnavailable, toHexQuantity } from '#protocols/ethereum/clients.ts';
import { CHECKPOINT_BLOCKS } from '#protocols/ethereum/restore/import-method.ts';
import type { BlockImport, ChainClient } from './client.ts';
import { toClientPath } from './container.ts';
import { ClientFailed, ImportRefused } from './errors.ts';
import { type CallClient, type RunningClient, startIsolatedClient } from './running-client.ts';

/**
 * GoQuorum reads new validators, from a contract or a transition, only when it looks at a block's parent a second time
 * (`consensus/istanbul/backend/engine.go`). So such blocks go one by one, and a refused one gets another attempt.
 */
const MAX_ATTEMPTS = 3;

/** The size of a call with several blocks: about 100 empty ones or 500 transfers, well within GoQuorum's 30 s limit. */
const CALL_BYTES = 64 * 1024;

/**
 * Imports into a running GoQuorum, up to block `lastBlockNumber`. The client is restarted only at a checkpoint, because elsewhere it
 * forgets the validators. From the last checkpoint on it keeps every state, so that it can read them again when it is
 * started again. Rejects with `ImportRefused` or `ClientFailed`.
 */
export async function importIntoRunningClient(
  chain: ChainClient,
  { file, first, last: lastBlockNumber, onBlock }: BlockImport,
  importsOneBlockPerCall: boolean,
): Promise<void> {
  const part = join(chain.work, 'call.rlp');
  const checkpoint = lastBlockNumber - (lastBlockNumber % CHECKPOINT_BLOCKS);
  const archive = { ...chain, places: { ...chain.places, args: [...chain.places.args, '--gcmode', 'archive'] } };
  let client: RunningClient | undefined;
  async function close(): Promise<void> {
    await client?.stop();
    client = undefined;
  }
  /** Imports consecutive blocks in one RPC call, given the number of the last of them. */
  async function importBlocksInOneCall(blocks: readonly Uint8Array[], endBlockNumber: number): Promise<void> {
    client ??= await startIsolatedClient(endBlockNumber > checkpoint ? archive : chain, 'import');
    if (first > 0 && endBlockNumber - blocks.length < first) await reloadValidators(client.call, first - 1);
    await writeFile(part, Buffer.concat(blocks), { mode: 0o600 });
    const name =
      blocks.length === 1
        ? `block ${endBlockNumber}`
        : `blocks ${endBlockNumber - blocks.length + 1} to ${endBlockNumber}`;
    await importWithRetry(client.call, toClientPath(chain, part), name);
    onBlock(endBlockNumber);
    // Asking for the validators at a checkpoint block makes GoQuorum save its validator set to disk.
    if (endBlockNumber === checkpoint) await client.call('istanbul_getValidators', toHexQuantity(endBlockNumber));
    if (endBlockNumber === checkpoint || endBlockNumber === lastBlockNumber) await close();
  }
  try {
    let number = first - 1;
    let blocks: Uint8Array[] = [];
    let bytes = 0;
    for await (const block of splitBlocks(createReadStream(file))) {
      number += 1;
      // Skips the genesis block: unlike the client's `import` command, `admin_importChain` does not skip it.
      if (number === 0) continue;
      blocks.push(block);
      bytes += block.length;
      if (!importsOneBlockPerCall && bytes < CALL_BYTES && number !== checkpoint) continue;
      await importBlocksInOneCall(blocks, number);
      blocks = [];
      bytes = 0;
    }
    if (blocks.length > 0) await importBlocksInOneCall(blocks, number);
  } finally {
    await close();
  }
}

/** As for a restarted node: GoQuorum loads a block's validators on the second query, which fails for pruned state. */
async function reloadValidators(call: CallClient, head: number): Promise<void> {
  for (let number = head - (head % CHECKPOINT_BLOCKS); number <= head; number++)
    for (let query = 0; query < 2; query++) await call('istanbul_getValidators', toHexQuantity(number));
}

async function importWithRetry(call: CallClient, file: string, blockRangeLabel: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const outcome = await call('admin_importChain', file);
    if ('result' in outcome) return;
    const { message } = outcome.error;
    if (isMethodUnavailable(outcome.error) || lacksResources(message)) {
      throw new ClientFailed(`the import of ${blockRangeLabel} failed`, message);
    }
    if (attempt === MAX_ATTEMPTS) throw new ImportRefused(blockRangeLabel, message);
  }
}
