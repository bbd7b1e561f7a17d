import { toCanonicalBytes } from '../../core/canonical.ts';
import type { ChainRecord } from '../../core/chain/chain.ts';
import { StoredValidatorState, type ValidatorState } from '../../core/chain/validator-state.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { NoSuchKey, type Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type SealCheck,
  type SealRules,
  verifyRangeFile,
} from '../../protocols/ethereum/export-range.ts';
import { putDocumentIfAbsent } from '../documents.ts';
import { getValidatorStateKey } from '../layout.ts';
import { readIfIntact } from '../summaries.ts';
import { openChainFile } from './file.ts';
import { getCanonicalRecords, readHistory } from './history.ts';

interface SealedChain {
  readonly vault: Vault;
  readonly node: string;
  readonly rules: SealRules;
}

/** Checks the seals of one file, with the validators and votes that the blocks before it have left. */
export interface FileSeals {
  createCheck(): SealCheck;
  /** Stores what the next file's check starts from. Throws like `assertSealed`. */
  finish(check: SealCheck): Promise<void>;
}

/**
 * The clients' default epoch, at whose start all votes are dropped. A whole history may take hours, which no step has.
 */
const REPLAYED_BLOCKS = 30_000;

/** Takes one request if the file before was checked by the same rules. Rejects if stored blocks break the rules. */
export async function openFileSeals(chain: SealedChain, range: ExpectedRange): Promise<FileSeals> {
  const earlier =
    range.start === 0 || range.parentHash === undefined
      ? undefined
      : ((await readState(chain, range.parentHash)) ?? (await replayNewestFiles(chain, range)));
  return {
    createCheck: () => chain.rules.createCheck(earlier),
    finish: (check) => putState(chain, range.endHash, check.assertSealed()),
  };
}

async function readState({ vault, node, rules }: SealedChain, blockHash: string): Promise<ValidatorState | undefined> {
  const stored = (await readIfIntact(vault, getValidatorStateKey(node, blockHash, rules.digest), StoredValidatorState))
    ?.value;
  return stored && stored.sha256 === sha256(toCanonicalBytes(stored.state)) ? stored.state : undefined;
}

async function putState({ vault, node, rules }: SealedChain, blockHash: string, state: ValidatorState): Promise<void> {
  const document = { format: 'ledgerhold/chain-validators/1', state, sha256: sha256(toCanonicalBytes(state)) };
  await putDocumentIfAbsent(vault, getValidatorStateKey(node, blockHash, rules.digest), document);
}

/** For a history of an earlier release, from a copy, or under a changed genesis. An interrupted replay continues. */
async function replayNewestFiles(
  chain: SealedChain,
  { start, parentHash }: ExpectedRange,
): Promise<ValidatorState | undefined> {
  const history = await readHistory(chain.vault, chain.node).catch(ignoreDamage);
  const records = getCanonicalRecords(history ?? { entries: [] }).filter(
    ({ end }) => start - REPLAYED_BLOCKS <= end.number && end.number < start,
  );
  if (records.at(-1)?.end.hash !== parentHash) return undefined;
  let state: ValidatorState | undefined;
  for (const record of records)
    state = (await readState(chain, record.end.hash)) ?? (await replayFile(chain, record, state));
  return state;
}

async function replayFile(
  chain: SealedChain,
  { file, start, end }: ChainRecord,
  earlier: ValidatorState | undefined,
): Promise<ValidatorState | undefined> {
  const check = chain.rules.createCheck(earlier);
  const { blocks, getStoredDigest } = openChainFile(chain.vault, chain.node, file);
  const expected = { start: start.number, end: end.number, parentHash: start.parentHash, endHash: end.hash };
  const range = await verifyRangeFile(blocks, expected, await createKeccak256(), check.onHeader).catch(ignoreDamage);
  if (range === undefined || getStoredDigest().sha256 !== file.sha256) return undefined;
  const state = check.assertSealed();
  await putState(chain, end.hash, state);
  return state;
}

/** Damage to an old file must not stop new backups. The checks and the read-back report it. */
function ignoreDamage(error: unknown): undefined {
  if (!(error instanceof NoSuchKey || (error instanceof LedgerholdError && error.kind === 'violation'))) throw error;
}
