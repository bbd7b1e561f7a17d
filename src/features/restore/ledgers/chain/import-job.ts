import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BlockRef, type ChainRecord, getEndBlock } from '../../../../core/chain/chain.ts';
import type { SavedBlocks } from '../../../../core/restore/chain-plan.ts';
import { decodeText } from '../../../../core/text/decode-text.ts';
import type { Vault } from '../../../../core/vault.ts';
import { sha256 } from '../../../../io/crypto/digest.ts';
import {
  chooseImportMethod,
  type ImportMethod,
  isQuorumWithoutConsensusEngine,
} from '../../../../protocols/ethereum/restore/import-method.ts';
import { describeDatabaseFormat } from '../../../../protocols/ethereum/restore/storage.ts';
import type { BaseContext } from '../../../shared/context.ts';
import { readGenesisJson } from '../../../verify/genesis.ts';
import { type ChainClient, initChain } from './client.ts';
import { assessGenesisFile, describeChanges } from './corrected-genesis.ts';
import { readMark, updateMark } from './datadir.ts';
import type { StateSource } from './state-source.ts';

/** A data directory, and the blocks that it is to have. */
export interface ChainRestore extends ChainClient {
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  /** Without orphaned blocks, in order, from genesis on. */
  readonly records: readonly ChainRecord[];
  /** The survivors' blocks that follow the records. */
  readonly saved?: SavedBlocks | undefined;
  /** The most bytes of blocks in a temporary file, unless a single chain file has more. */
  readonly batchBytes?: number;
  /** The vault or the config has a Tessera for this chain. */
  readonly hasTessera: boolean;
  readonly acceptsNoPrivateState: boolean;
  readonly states?: StateSource | undefined;
}

export interface PreparedImport extends ChainRestore {
  /** The parsed genesis file of the network. It is read only if the client is GoQuorum. */
  readonly genesis: unknown;
  /** The path of the genesis file with which the client's database is initialized before the import. */
  readonly importGenesis: string;
  readonly method: ImportMethod['kind'];
  readonly isRaft: boolean;
  readonly target: BlockRef;
}

export async function prepareImport(job: ChainRestore): Promise<PreparedImport> {
  const target = job.saved?.last ?? getEndBlock(job.records.at(-1));
  if (target === null) throw new TypeError('a chain without records has nothing to restore');

  const files = await prepareGenesisFiles(job);
  const genesis = job.client === 'quorum' ? await readGenesisJson(files.network) : undefined;
  const method = chooseImportMethod(job.client, genesis);
  const prepared = {
    ...job,
    places: { ...job.places, genesis: files.network },
    genesis,
    method: method.kind,
    isRaft: isQuorumWithoutConsensusEngine(job.client, genesis),
    target,
    report: omitRepeatedWarnings(job.report),
  };
  if (method.kind === 'running' || method.genesis === undefined) return { ...prepared, importGenesis: files.forImport };

  const importGenesis = join(job.work, 'import-genesis.json');
  await writeFile(importGenesis, JSON.stringify(method.genesis, undefined, 2));
  return { ...prepared, importGenesis };
}

/** The genesis that the database ends with, and the one for the import. Both are corrected if the blocks require it. */
async function prepareGenesisFiles(job: ChainRestore): Promise<{ network: string; forImport: string }> {
  const original = await ensurePlainUtf8Genesis(job);
  const { correction } = (await assessGenesisFile(job.client, original, job)) ?? {};
  if (correction === undefined) return { network: original, forImport: original };

  const corrected = join(job.work, 'corrected-genesis.json');
  await writeFile(corrected, correction.text);
  job.report?.({
    type: 'progress',
    message: `the import uses a corrected genesis, in which ${describeChanges(correction)}`,
  });
  return { network: correction.isOnlyForImport ? original : corrected, forImport: corrected };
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
  const digest = sha256(await readFile(genesis));
  if ((await readMark(datadir)).genesis === digest) return;
  await updateMark(datadir, { database: describeDatabaseFormat(chain.client, args), genesis: undefined });
  await initChain({ ...chain, places: { ...chain.places, genesis } });
  await updateMark(datadir, { genesis: digest });
}

/** The genesis file in a form that clients read. A converted copy is written to the temporary folder. */
async function ensurePlainUtf8Genesis({ places, work }: ChainRestore): Promise<string> {
  const file = join(work, 'genesis.json');
  const bytes = await readFile(places.genesis).catch(() => undefined);
  const text = bytes === undefined ? '' : decodeText(bytes);
  // No client reads a byte-order mark or UTF-16. A missing file is reported by the client.
  if (bytes === undefined || bytes.equals(Buffer.from(text))) return places.genesis;
  await writeFile(file, text);
  return file;
}
