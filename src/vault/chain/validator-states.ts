import { toCanonicalBytes } from '#core/canonical.ts';
import type { BlockRef, ChainRecord } from '#core/chain/chain.ts';
import { StoredValidatorState, type ValidatorState } from '#core/chain/validator-state.ts';
import { ignoreViolation } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type SealCheck,
  type SealRules,
  verifyRangeFile,
} from '#protocols/ethereum/export-range.ts';
import { createHeaderObserver, type HeaderObserver } from '#protocols/ethereum/genesis/observe.ts';
import { mapLazilyInGrowingBatches } from '../access/concurrency.ts';
import { getValidatorStateKey } from '../layout/layout.ts';
import { putDocumentIfAbsent, readIfIntact } from '../logs/documents.ts';
import { openChainFile } from './file.ts';
import { putHeaderFindings, readHeaderFindings } from './header-findings.ts';
import { getCanonicalRecords, readHistory } from './history.ts';
import { createRecentRulesReader } from './recent-genesis.ts';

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
 * Also compares the headers with the genesis. A state is stored only if it follows from block 0 on. Without one, the file is checked by its own
 * first header, and `replayHistory` closes the gap.
 */
export async function openFileSeals(chain: SealedChain, range: ExpectedRange): Promise<FileSeals> {
  const { start, parentHash, endHash } = range;
  const [earlier, headers] = await Promise.all([
    start === 0 || parentHash === undefined
      ? undefined
      : readValidatorState(chain, { number: start - 1, hash: parentHash }),
    openFileHeaders(chain, range),
  ]);
  const observers = new WeakMap<SealCheck, HeaderObserver>();

  return {
    createCheck() {
      const seals = chain.rules.createCheck(earlier);
      const observer = headers?.createObserver();
      if (observer === undefined) return seals;

      const check: SealCheck = {
        ...seals,
        onHeader(bytes, layout) {
          seals.onHeader(bytes, layout);
          observer.onHeader(bytes, layout);
        },
      };
      observers.set(check, observer);
      return check;
    },
    async finish(check) {
      check.assertSealed();
      const observer = observers.get(check);
      await Promise.all([
        (start === 0 || earlier !== undefined) && putState(chain, endHash, check.getState()),
        observer && headers?.store(observer),
      ]);
    },
  };
}

/** Undefined unless the findings of all earlier blocks are stored. `scanHeaders` then closes the gap. */
async function openFileHeaders(
  { vault, node, rules: { headerRules: rules } }: SealedChain,
  { start, parentHash, endHash }: ExpectedRange,
) {
  if (rules === undefined) return undefined;

  const chain = { vault, node, rules };
  const earlier = start === 0 || parentHash === undefined ? undefined : await readHeaderFindings(chain, parentHash);
  if (start > 0 && earlier === undefined) return undefined;

  return {
    createObserver: () => createHeaderObserver(rules.schedule, earlier),
    store: (observer: HeaderObserver) => putHeaderFindings(chain, endHash, observer.getFindings()),
  };
}

/** The state after a block. It may be stored under an earlier genesis, if the edit since cannot change it. */
export async function readValidatorState(chain: SealedChain, block: BlockRef): Promise<ValidatorState | undefined> {
  const own = await readStoredState(chain, block.hash, chain.rules.digest);
  if (own !== undefined) return own;

  for (const other of await readOtherRules(chain)) {
    const state = await readStoredState(chain, block.hash, other.digest);
    if (state !== undefined && other.holds(state, block.number)) return state;
  }
  return undefined;
}

const readOtherRules = createRecentRulesReader((chain: SealedChain, text) => chain.rules.compareWith(text));

async function readStoredState({ vault, node }: SealedChain, blockHash: string, rules: string) {
  const stored = (await readIfIntact(vault, getValidatorStateKey(node, blockHash, rules), StoredValidatorState))?.value;
  return stored && stored.sha256 === sha256(toCanonicalBytes(stored.state)) ? stored.state : undefined;
}

async function putState({ vault, node, rules }: SealedChain, blockHash: string, state: ValidatorState): Promise<void> {
  const document = { format: 'ledgerhold/chain-validators/1', state, sha256: sha256(toCanonicalBytes(state)) };
  await putDocumentIfAbsent(vault, getValidatorStateKey(node, blockHash, rules.digest), document);
}

/**
 * Checks the files after the newest stored state: for a history of an earlier release, from a copy, or under a changed
 * genesis. Stops early at a damaged file, or once `hasTime` says no; the next call goes on. `next` is the first block left.
 */
export async function replayHistory(
  chain: SealedChain,
  hasTime: () => boolean,
): Promise<{ readonly state: ValidatorState | undefined; readonly next: number }> {
  // Damage to an old file must not stop new backups. The checks and the read-back report it.
  const history = await readHistory(chain.vault, chain.node).catch(ignoreViolation);
  const records = getCanonicalRecords(history ?? { entries: [] });
  let state: ValidatorState | undefined;
  let done = records.length;
  const states = mapLazilyInGrowingBatches(records.toReversed(), ({ end }) => readValidatorState(chain, end), 1);
  for await (state of states) {
    if (state !== undefined) break;
    done -= 1;
  }
  for (const record of records.slice(done)) {
    const after = await replayFile(chain, record, state);
    if (after === undefined) break;
    state = after;
    done += 1;
    if (!hasTime()) break;
  }
  return { state, next: (records[done - 1]?.end.number ?? -1) + 1 };
}

async function replayFile(
  chain: SealedChain,
  { file, start, end }: ChainRecord,
  earlier: ValidatorState | undefined,
): Promise<ValidatorState | undefined> {
  const check = chain.rules.createCheck(earlier);
  const { blocks, getStoredDigest } = openChainFile(chain.vault, chain.node, file);
  const expected = { start: start.number, end: end.number, parentHash: start.parentHash, endHash: end.hash };
  const range = await verifyRangeFile(blocks, expected, await createKeccak256(), check.onHeader).catch(ignoreViolation);
  if (range === undefined || getStoredDigest().sha256 !== file.sha256) return undefined;
  const state = check.getState();
  await putState(chain, end.hash, state);
  return state;
}
