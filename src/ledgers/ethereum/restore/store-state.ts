import type { ChainManifest } from '#core/chain/chain.ts';
import { CHECK_HEAD_STEP, sumImportSteps, UNPACK_STEP } from '#core/chain/recovery-time.ts';
import {
  DEFAULT_IMPORT_BUDGET_SECONDS,
  isStateEncrypted,
  STATES_KEPT,
  type StoredState,
} from '#core/chain/stored-state.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { Clock, Encryption, Signer } from '#core/ports.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { isSameVault, type Vault, type VaultJanitor } from '#core/vault.ts';
import type { RestoredHead } from '#features/restore/contracts/chain.ts';
import type { DrillStep } from '#features/restore/shared/drill-steps.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import { streamFolderAsTar } from '#io/compression/pack.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { parseClientVersion } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { createStateStem, listStates, removeStates } from '#vault/chain/stored-states.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { mayHoldPrivateState } from './check-payloads.ts';
import { readMark, updateMark } from './datadir.ts';
import { ClientFailed } from './errors.ts';
import type { ChainRestore } from './import-job.ts';
import type { FoundState, StateSource } from './state-source.ts';

/** Where a restore test stores its data directory. */
export interface StateStore {
  readonly vault: Vault;
  readonly janitor: Pick<VaultJanitor, 'remove'>;
  readonly signer: Signer;
  /** Only for private state. The rest follows from the blocks, which are not encrypted either. */
  readonly encryption: Encryption;
}

export interface TestSoFar {
  readonly manifest: ChainManifest;
  readonly steps: readonly DrillStep[];
  readonly found: readonly FoundState[];
  readonly importBudget?: number | undefined;
  readonly clock: Clock;
  readonly elapsed: () => number;
}

export interface StateWriter extends Required<Pick<StateSource, 'onTried'>> {
  /** The client must be stopped, and have shown `head`. A failure is a warning, because the backup is not to blame. */
  store(job: ChainRestore, head: RestoredHead, isPartial: boolean): Promise<FoundState | undefined>;
}

export function createStateWriter(openStore: () => Promise<StateStore>, test: TestSoFar): StateWriter {
  let base: FoundState | undefined;
  let usable = test.found;
  return {
    onTried: (tried, outcome) => {
      if (outcome === 'used') base = tried;
      else usable = usable.filter((each) => each !== tried);
    },
    store: async (job, head, isPartial) => {
      if (head.number === (base?.state.head.number ?? 0)) return base;
      const kept = !isPartial && base !== undefined && isGoodEnough(base, head, test) ? base : undefined;
      if (kept !== undefined && !isStateEncrypted(kept.state)) return kept;
      try {
        const store = await openStore();
        // The test's own key may open a state that the operator's new key does not.
        if (kept?.state.archive.key.endsWith(formatArchiveSuffix(store.encryption))) return kept;
        const earlier = await listStates(store.vault, test.manifest.node);
        const stored = await writeState(store, job, test, { head, isPartial, base: base?.state });
        const own = usable.filter(
          ({ vault, key }) => isSameVault(vault, store.vault) && earlier.some((each) => each.key === key),
        );
        usable = [stored, ...rankFallbacks(own, stored.state)].slice(0, STATES_KEPT);
        const message = `the state of block ${head.number} is stored (${formatBytes(stored.state.archive.size)})`;
        job.report?.({ type: 'progress', message });
        const expired = earlier.flatMap(({ key }) => (usable.some((each) => each.key === key) ? [] : key));
        await removeStates(store.vault, store.janitor, test.manifest.node, expired).catch((error: unknown) =>
          warnOfFailure(job, 'older stored state was not removed', error),
        );
        return stored;
      } catch (error) {
        warnOfFailure(job, 'the state was not stored, so the next restore imports these blocks again', error);
        return undefined;
      }
    },
  };
}

/** A state is a whole database, so a new one must save a recovery some time, or replace one that cannot be used as it is. */
function isGoodEnough(base: FoundState, head: RestoredHead, test: TestSoFar): boolean {
  const { found, steps, importBudget = DEFAULT_IMPORT_BUDGET_SECONDS } = test;
  const isCurrent = base === found[0] && base.state.clientVersion === parseClientVersion(head.client);
  return isCurrent && sumImportSteps(steps).milliseconds < importBudget * 1000;
}

function warnOfFailure({ signal, report }: ChainRestore, what: string, error: unknown): void {
  signal?.throwIfAborted();
  if (!(error instanceof LedgerholdError)) throw error;
  report?.({ type: 'warning', message: `${what}: ${error.message}. ${error.remedy}` });
}

/** Highest first. But a test without Tessera must not push out the only state that a party's node can start from. */
function rankFallbacks(states: readonly FoundState[], newest: StoredState): FoundState[] {
  const rank = ({ state }: FoundState) =>
    Number(newest.lacksPrivateState && isStateEncrypted(state) && !state.lacksPrivateState);
  return states.toSorted((a, b) => rank(b) - rank(a) || b.state.head.number - a.state.head.number);
}

async function writeState(
  store: StateStore,
  job: ChainRestore,
  { manifest, steps, clock, elapsed }: TestSoFar,
  {
    head: { client, ...head },
    isPartial,
    base,
  }: { head: RestoredHead; isPartial: boolean; base: StoredState | undefined },
): Promise<FoundState> {
  const { vault, signer } = store;
  const { network, node, seq } = manifest;
  const fingerprint = await storeSignerPublicKey(vault, signer);
  const stem = createStateStem(node, head.number);
  await noteUnannouncedPrivateState(job);
  const began = elapsed();
  const archive = await writeArchive(store, job, stem, { network, node });
  const sumSteps = (matches: (step: DrillStep) => boolean) =>
    steps.filter(matches).reduce((sum, { milliseconds }) => sum + milliseconds, 0);
  const clientStartMs = sumSteps(({ name }) => name === CHECK_HEAD_STEP);
  // Nobody has unpacked this archive yet. That takes about as long as packing it, or as unpacking the last one.
  const unpackMs = Math.max(
    elapsed() - began + clientStartMs,
    sumSteps(({ name }) => name === UNPACK_STEP),
  );
  const imports = sumImportSteps(steps).milliseconds;
  // A short import is mostly the client's start, which says nothing about the time for a block.
  const blocksMs = Math.round(Math.max(imports - clientStartMs, imports / 10));
  const clientVersion = parseClientVersion(client);
  const state: StoredState = {
    format: 'ledgerhold/chain-state/1',
    network,
    node,
    seq,
    storedAt: toInstant(clock.now()),
    head,
    isPartial,
    database: describeDatabaseFormat(job.client, job.places.args),
    ...(clientVersion !== undefined && { clientVersion }),
    lacksPrivateState: (await readMark(job.places.datadir)).lacksPrivateState === true,
    archive,
    // The client starts twice more: for the newer blocks, and to show its head.
    startMilliseconds: Math.round(sumSteps(({ kind }) => kind === 'verify') + unpackMs + 2 * clientStartMs),
    importMilliseconds: (base?.importMilliseconds ?? 0) + blocksMs,
    signer: fingerprint,
  };
  await putSigned(vault, signer, `${stem}.json`, state);
  return { vault, key: `${stem}.json`, state };
}

async function noteUnannouncedPrivateState(job: ChainRestore): Promise<void> {
  const { datadir, genesis } = job.places;
  const { holdsPrivateState = false, privateTransactions } = await readMark(datadir);
  if (holdsPrivateState || privateTransactions === undefined) return;
  if (await mayHoldPrivateState(job, await readGenesisJson(genesis), privateTransactions.hashes))
    await updateMark(datadir, { holdsPrivateState: true });
}

/** Tells for whom an archive is encrypted. The document cannot: earlier versions refuse a field that they do not know. */
function formatArchiveSuffix({ encoding, recipients }: Encryption): string {
  if (encoding === undefined) return '.tar.zst';
  const tag = recipients && sha256(Buffer.from(recipients.toSorted().join(' '))).slice(0, 16);
  return `${tag === undefined ? '' : `.${tag}`}.tar.zst.${encoding}`;
}

async function writeArchive(
  store: StateStore,
  { client, places: { datadir }, signal }: ChainRestore,
  stem: string,
  context: Readonly<Record<string, string>>,
): Promise<Artifact> {
  const { holdsPrivateState = false } = await readMark(datadir);
  const encryption = holdsPrivateState ? store.encryption : noEncryption;
  if (holdsPrivateState && encryption.encoding === undefined)
    throw new UsageError('private state is only stored encrypted', 'Set `encryption` in the config.');
  const toError = (path: string, why: string) => new ClientFailed(`${path} cannot be read`, why);
  const tar = streamFolderAsTar({ folder: datadir, toError }, CLIENT_COMMANDS[client].ownFiles);
  const key = `${stem}${formatArchiveSuffix(encryption)}`;
  const options = {
    content: 'chain-state-tar',
    compress: 'zstd',
    encryption,
    context,
    ...(signal && { signal }),
  } as const;
  return storeArtifact(store.vault, key, tar, options);
}
