import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { MAX_SEQ, Seq, Sha256 } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { getEvidenceKey } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { assertVaultNetwork } from '../logs/format.ts';
import { appendToLog, isPlausibleNumber } from '../logs/numbered.ts';
import { isSignedByTrustedKey, storeSignerPublicKey, type Trust } from '../logs/trust.ts';
import { EvidenceBlocked, findNewestUsableRecord } from './evidence.ts';

/** Where a scheduled task keeps its state. */
export interface StatePlace {
  readonly vault: Vault;
  /** Such as `validator-1.retention`. No node has a dot in its name, so readers of evidence never see these records. */
  readonly name: string;
  /** `copy-drills/` is the folder of the second account, which has no signing key. Only that account can write there. */
  readonly keys: { readonly trust: Trust; readonly signer?: Signer; readonly network?: string } | 'copy-drills/';
}

/** The state that a task carries from one run to the next. Each numbered record replaces the one before. */
export interface TaskState<State> {
  read(): Promise<State>;
  /** The state of an earlier record. Undefined if that is gone, or cannot be used. */
  readRecord(n: number): Promise<State | undefined>;
  /** The number of the next record, unless another writer takes it first. */
  readNextNumber(): Promise<number>;
  /** Stores the changed state, unless it is the same. `n` is the number of the new record. */
  update(change: (state: State, n: number) => State): Promise<State>;
  /** Whether the newest record is damaged, forged or of a later release. `read` then gives an older state. */
  isNewestUnusable(): Promise<boolean>;
  /** Stores a state, even if it is the same. */
  replace(state: State): Promise<void>;
  /** Stores the initial state, unless the log has a record. */
  ensureStored(): Promise<void>;
  /** When the store received a record, by its own clock. Undefined if the record is gone. */
  readWriteTime(n: number): Promise<Date | undefined>;
  /** Stores the state again, because a store tells its time only by dating an object. */
  readStoreTime(): Promise<Date | undefined>;
}

/** Reads the newest usable record once. Without one, the state is `initial`. */
export function openTaskState<State>(place: StatePlace, schema: z.ZodType<State>, initial: State): TaskState<State> {
  const { vault, name, keys } = place;
  const signing = typeof keys === 'string' ? undefined : keys;
  const folder = typeof keys === 'string' ? keys : 'evidence/';
  const getKey = (n: number) => getEvidenceKey(name, n).replace('evidence/', folder);
  const format = 'ledgerhold/task-state/1';
  const StateRecord = z.strictObject({
    format: z.literal(format),
    name: z.literal(name),
    n: Seq,
    state: schema,
    signer: Sha256.optional(),
  });

  async function readRecord(n: number): Promise<State | undefined> {
    const record = await readIfIntact(vault, getKey(n), StateRecord);
    if (record?.value.n !== n) return undefined;
    const isTrusted = !signing || (await isSignedByTrustedKey(vault, signing.trust, record));
    return isTrusted ? record.value.state : undefined;
  }

  async function readNewest(): Promise<{ readonly n: number; readonly state: State; readonly isUnusable?: boolean }> {
    const { tried, found } = await findNewestUsableRecord({ vault, name, folder }, readRecord);
    const usable = found === undefined ? 0 : (tried.at(-1) ?? 0);

    // An unusable record with an implausible number counts only if the log leads up to it.
    let n = tried.find(isPlausibleNumber) ?? usable;
    while (tried.includes(n + 1)) n += 1;

    return { n, state: found ?? initial, isUnusable: n !== usable };
  }

  let known: Awaited<ReturnType<typeof readNewest>> | undefined;
  const readKnown = async () => (known ??= await readNewest());

  const append = (change: (state: State, n: number) => State) =>
    appendToLog(vault, async (put, conflicts) => {
      const before = conflicts === 0 ? await readKnown() : await readNewest();
      if (before.n === MAX_SEQ) throw new EvidenceBlocked(getKey(before.n));
      if (signing?.network !== undefined) await assertVaultNetwork(vault, signing.network);
      const n = before.n + 1;
      const state = change(before.state, n);
      const signer = signing?.signer && { signer: await storeSignerPublicKey(vault, signing.signer) };
      await put(getKey(n), StateRecord.parse({ format, name, n, state, ...signer }), signing?.signer);
      known = { n, state };
      return known;
    });

  const readWriteTime = async (n: number) => (await vault.stat(getKey(n)))?.modifiedAt;
  return {
    read: async () => (await readKnown()).state,
    readRecord,
    readNextNumber: async () => (await readKnown()).n + 1,
    async update(change) {
      const { n, state } = await readKnown();
      return isDeepStrictEqual(change(state, n + 1), state) ? state : (await append(change)).state;
    },
    isNewestUnusable: async () => (await readKnown()).isUnusable === true,
    replace: async (state) => void (await append(() => state)),
    async ensureStored() {
      if ((await readKnown()).n === 0) await append((state) => state);
    },
    readWriteTime,
    readStoreTime: async () => readWriteTime((await append((state) => state)).n),
  };
}
