import { readFile } from 'node:fs/promises';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { ColdObject } from '#core/vault.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { END_OF_TIME, listChangedRules } from '#protocols/ethereum/genesis/past-rules.ts';
import { findGenesisProblems } from '#protocols/ethereum/seals/verify-genesis.ts';
import { openChainFile } from '#vault/chain/file.ts';
import { readSignedGenesisVersions } from '#vault/chain/genesis.ts';
import { HISTORY, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { findCorrectionInHeaders } from './corrected-genesis.ts';
import { type ImportGenesis, openCorrectedGenesis, openImportGenesis, writeGenesis } from './import-genesis.ts';
import type { PreparedImport } from './import-job.ts';

/** What an import can try. Nothing is read before it is asked for. */
export interface GenesisVersions {
  /** The network's genesis, and the other signed versions from the newest on. */
  listWritten(): AsyncGenerator<ImportGenesis>;
  /** The same, and last the correction. */
  list(): AsyncGenerator<ImportGenesis>;
  /** The parsed genesis of the network. */
  readNetworkGenesis(): Promise<unknown>;
  /** Whether the network's genesis has another block 0 than the backup, which no other version can make up for. */
  isOfOtherChain(): Promise<boolean>;
  /** The newest signed version's number, if the network's genesis has other rules. */
  findDifferingNewest(): Promise<number | undefined>;
}

const hasSameRules = (one: unknown, other: unknown): boolean => listChangedRules(one, other, END_OF_TIME).length === 0;

export function openGenesisVersions(job: PreparedImport): GenesisVersions {
  const { vault, records, publicKeys, networkGenesis, firstGenesis } = job;
  const [first] = records;
  const node = first?.node ?? '';

  const readNetworkGenesis = memoizeFirstCall(async () => tryParseJson(await readFile(networkGenesis.original)));
  const readSigned = memoizeFirstCall(() => readSignedGenesisVersions(vault, node, publicKeys));

  /** The newest block of the backup that has stored a version. */
  async function readHeadAt(version: number | undefined): Promise<number> {
    if (version === undefined) return Infinity;

    const reading = readSealedManifest(vault, HISTORY, node, version);
    const manifest = await reading.catch(ignoreError(ColdObject)).catch(ignoreViolation);
    return manifest?.value.head?.number ?? Infinity;
  }

  const openStored = memoizeFirstCall(async () => {
    const known = [await readNetworkGenesis()];
    const signed = await readSigned();
    const opened: ImportGenesis[] = [];

    for (const [index, { text, version, storedAt }] of signed.entries()) {
      const genesis = tryParseJson(text);
      if (known.some((each) => hasSameRules(each, genesis))) continue;

      known.push(genesis);
      const name = `version ${version} of the genesis (stored ${storedAt.slice(0, 10)})`;
      const lastBlock = await readHeadAt(signed[index - 1]?.version);
      opened.push(await openImportGenesis(job, await writeGenesis(job, text), { source: 'stored', name, lastBlock }));
    }
    return opened;
  });

  const openCorrected = memoizeFirstCall(async () => {
    if (firstGenesis.source === 'corrected') return firstGenesis;
    const correction = await findCorrectionInHeaders(job, networkGenesis.original);
    return correction && openCorrectedGenesis(job, correction);
  });

  async function* listWritten(): AsyncGenerator<ImportGenesis> {
    yield networkGenesis;
    yield* await openStored();
  }

  return {
    readNetworkGenesis,
    listWritten,
    async *list() {
      yield* listWritten();

      const corrected = await openCorrected();
      if (corrected !== undefined) yield corrected;
    },
    isOfOtherChain: memoizeFirstCall(async () => {
      const genesis = await readNetworkGenesis();
      if (first === undefined || typeof genesis !== 'object' || genesis === null) return true;

      const { blocks } = openChainFile(vault, node, first.file);
      return (await findGenesisProblems(genesis, blocks)).length > 0;
    }),
    async findDifferingNewest() {
      const [newest] = await readSigned();
      const isSame = newest === undefined || hasSameRules(tryParseJson(newest.text), await readNetworkGenesis());
      return isSame ? undefined : newest.version;
    },
  };
}
