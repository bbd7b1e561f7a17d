import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BlockFile, type BlockRef, getEndBlock } from '#core/chain/chain.ts';
import type { SavedBlocks } from '#core/restore/chain-plan.ts';
import { decodeText } from '#core/text/decode-text.ts';
import type { Vault } from '#core/vault.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { isQuorumWithoutConsensusEngine } from '#protocols/ethereum/restore/import-method.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { type ChainClient, initChain } from './client.ts';
import { assessGenesisFile } from './corrected-genesis.ts';
import { readMark, updateMark } from './datadir.ts';
import {
  hashGenesisFile,
  type ImportGenesis,
  NETWORK_GENESIS,
  openCorrectedGenesis,
  openImportGenesis,
} from './import-genesis.ts';
import type { StateSource } from './state-source.ts';

/** A data directory, and the blocks that it is to have. */
export interface ChainRestore extends ChainClient {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  /** Without orphaned blocks, in order, from genesis on. */
  readonly records: readonly BlockFile[];
  /** The survivors' blocks that follow the records. */
  readonly saved?: SavedBlocks | undefined;
  /** The most bytes of blocks in a temporary file, unless a single chain file has more. */
  readonly batchBytes?: number;
  /** The vault or the config has a Tessera for this chain. */
  readonly hasTessera: boolean;
  readonly acceptsNoPrivateState: boolean;
  readonly states?: StateSource | undefined;
  /** Begins with the network's genesis, as from a member's copy, even if a backup has found that it needs a correction. */
  readonly ignoresFindings?: boolean;
}

export interface PreparedImport extends ChainRestore {
  /** The parsed genesis file of the network. It is read only if the client is GoQuorum. */
  readonly genesis: unknown;
  readonly networkGenesis: ImportGenesis;
  /** The genesis with which the import begins. */
  readonly firstGenesis: ImportGenesis;
  readonly isRaft: boolean;
  readonly target: BlockRef;
}

export async function prepareImport(job: ChainRestore): Promise<PreparedImport> {
  const target = job.saved?.last ?? getEndBlock(job.records.at(-1));
  if (target === null) throw new TypeError('a chain without records has nothing to restore');

  const file = await ensurePlainUtf8Genesis(job);
  const networkGenesis = await openImportGenesis(job, file, { source: 'network', name: NETWORK_GENESIS });
  return {
    ...job,
    places: { ...job.places, genesis: file },
    genesis: networkGenesis.parsed,
    networkGenesis,
    firstGenesis: (await openKnownCorrection(job, file)) ?? networkGenesis,
    isRaft: isQuorumWithoutConsensusEngine(job.client, networkGenesis.parsed),
    target,
    report: omitRepeatedWarnings(job.report),
  };
}

/** Saves the attempt that a backup has already found to fail. */
async function openKnownCorrection(job: ChainRestore, file: string): Promise<ImportGenesis | undefined> {
  if (job.ignoresFindings === true) return undefined;

  const { correction } = (await assessGenesisFile(job.client, file, job)) ?? {};
  if (correction === undefined) return undefined;

  const corrected = await openCorrectedGenesis(job, correction);
  job.report?.({ type: 'progress', message: `the import uses ${corrected.name}` });
  return corrected;
}

/** Each batch would give the same ones. */
function omitRepeatedWarnings(report: ChainClient['report']): BaseContext['report'] {
  const warned = new Set<string>();
  return (event) => {
    if (!warned.has(event.message)) report?.(event);
    if (event.type === 'warning') warned.add(event.message);
  };
}

/** Creates the client's database, or gives it the rules of this genesis file if it has others. */
export async function applyGenesis(chain: ChainClient, genesis: string): Promise<void> {
  const { datadir, args } = chain.places;
  const digest = await hashGenesisFile(genesis);
  if ((await readMark(datadir)).genesis === digest) return;
  await updateMark(datadir, { database: describeDatabaseFormat(chain.client, args), genesis: undefined });
  await initChain({ ...chain, places: { ...chain.places, genesis } });
  await updateMark(datadir, { genesis: digest });
}

/** The genesis file in a form that clients read. A converted copy is written to the temporary folder. */
async function ensurePlainUtf8Genesis({ places, work }: ChainRestore): Promise<string> {
  const file = join(work, 'genesis.json');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the client reports a genesis that cannot be read
  const bytes = await readFile(places.genesis).catch(() => undefined);
  const text = bytes === undefined ? '' : decodeText(bytes);
  // No client reads a byte-order mark or UTF-16. A missing file is reported by the client.
  if (bytes === undefined || bytes.equals(Buffer.from(text))) return places.genesis;
  await writeFile(file, text);
  return file;
}
