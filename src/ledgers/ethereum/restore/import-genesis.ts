import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readGenesisJson } from '#features/verify/genesis.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Correction } from '#protocols/ethereum/genesis/correct.ts';
import { chooseImportMethod, type ImportMethod } from '#protocols/ethereum/restore/import-method.ts';
import type { ChainClient } from './client.ts';
import { describeChanges } from './corrected-genesis.ts';

/** A genesis with which the client can be asked to import blocks. */
export interface ImportGenesis {
  /** `network`: the nodes run with it. `stored`: another signed version. `corrected`: derived from the headers. */
  readonly source: 'network' | 'stored' | 'corrected';
  /** For messages. It tells the versions of one restore apart. */
  readonly name: string;
  /** The path of the genesis as it was written. */
  readonly original: string;
  /** The path of the form that the client needs for an import. */
  readonly file: string;
  readonly method: ImportMethod['kind'];
  /** The parsed genesis. It is read only if the client is GoQuorum. */
  readonly parsed: unknown;
  /** It is corrected, and has the network's rules for new blocks. */
  readonly isEquivalent?: boolean;
  /** The last block of its time: a backup has stored the next version with it. Absent for the network's genesis. */
  readonly lastBlock?: number;
}

type Workspace = Pick<ChainClient, 'client' | 'work'>;
type Description = Pick<ImportGenesis, 'source' | 'name' | 'isEquivalent' | 'lastBlock'>;

export const NETWORK_GENESIS = 'the nodes’ genesis';

export async function openImportGenesis(job: Workspace, original: string, about: Description): Promise<ImportGenesis> {
  const parsed = job.client === 'quorum' ? await readGenesisJson(original) : undefined;
  const method = chooseImportMethod(job.client, parsed);

  const converted = method.kind === 'offline' ? method.genesis : undefined;
  const file = converted === undefined ? original : await writeGenesis(job, JSON.stringify(converted, undefined, 2));
  return { ...about, original, file, method: method.kind, parsed };
}

export async function openCorrectedGenesis(job: Workspace, correction: Correction): Promise<ImportGenesis> {
  return openImportGenesis(job, await writeGenesis(job, correction.text), {
    source: 'corrected',
    name: `a corrected genesis, in which ${describeChanges(correction)}`,
    isEquivalent: !correction.isOnlyForImport && !correction.isOutdated,
    lastBlock: Infinity,
  });
}

/** Resolves to the path of a temporary file. */
export async function writeGenesis({ work }: Workspace, text: string): Promise<string> {
  const file = join(work, `genesis-${sha256(Buffer.from(text)).slice(0, 16)}.json`);
  await writeFile(file, text);
  return file;
}

export const hashGenesisFile = async (file: string): Promise<string> => sha256(await readFile(file));
