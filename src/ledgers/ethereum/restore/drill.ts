import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { BlockFile, BlockRef } from '#core/chain/chain.ts';
import { UNPACK_STEP } from '#core/chain/recovery-time.ts';
import type { DrillOrder } from '#core/drills/task.ts';
import { toInstant } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Decryption } from '#core/ports.ts';
import { buildDrillRecord } from '#core/sets/drill.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { CommonTestOptions, DrillRequest } from '#features/restore/contracts/drill-request.ts';
import { type Run, TESTED } from '#features/restore/contracts/recovery.ts';
import { createTestContext, NeedMissing, type TestOptions, testSteps } from '#features/restore/loop/run-list.ts';
import { readTestedConfig } from '#features/restore/loop/stored-config.ts';
import { withDrillFolder } from '#features/restore/shared/drill-folder.ts';
import {
  createTimedStepRunner,
  type DrillResult,
  type DrillStep,
  type RunStep,
  type StepResult,
} from '#features/restore/shared/drill-steps.ts';
import { openEncryption, openSigner } from '#features/shared/config.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { refuseOptions, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import { openJanitor, openVault } from '#features/shared/vaults.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import { NoRoomForTest } from '#local/disk/test-folder.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import type { ClientOptions } from '#protocols/ethereum/restore/client-options.ts';
import { listOwnFiles } from '#protocols/schema/chain-node.ts';
import { readChainState } from '#vault/chain/state.ts';
import { HISTORY, readHeadManifest, readSealedManifest } from '#vault/logs/manifest-log.ts';
import { NoSuchSet } from '#vault/logs/manifests.ts';
import { checkChainPlan } from './apply.ts';
import { verifyHeadWithClient } from './check-head.ts';
import { isTesseraMissingAllPayloads } from './check-payloads.ts';
import type { InstalledClient } from './compatible-client.ts';
import { markRestored, readMark } from './datadir.ts';
import { ClientFailed, GenesisUnconfirmed, NoRoomForChain, TestUnfinished } from './errors.ts';
import type { BetweenBatches } from './import-blocks.ts';
import type { ChainRestore } from './import-job.ts';
import type { Job } from './job.ts';
import { buildPlanFieldsFromHistory } from './plan.ts';
import { isTesseraConnected } from './private-state.ts';
import { restoreChain } from './restore.ts';
import { planRulesTest } from './rules-test.ts';
import { type ClientSettings, findChainNode, requireGenesis, resolveClientSettings } from './settings.ts';
import { type FoundState, findStates, type StateSource } from './state-source.ts';
import { listChainSteps } from './steps.ts';
import { createStateWriter, type StateStore, type StateWriter } from './store-state.ts';
import {
  chooseClientOptions,
  excuseClientFailures,
  locateTestedContainer,
  selectOptionsWithoutConfig,
} from './test-client.ts';
import { GENESIS_NEED, locateTestedFiles, requireStoredGenesis } from './test-needs.ts';
import { RUNNING_NODE_STEP, testAgainstRunningNode } from './test-running-node.ts';
import { assertHistoryVerified, hasPayloadSets, readValidHistory, type ValidHistory } from './valid-history.ts';

export interface ChainDrillOptions extends TestOptions, StateOptions {
  readonly client: Client;
  readonly places: Pick<ClientSettings, 'binary' | 'container' | 'args' | 'genesis'> &
    Partial<Pick<ClientSettings, 'storedGenesis'>>;
  /** A person has named the file, as they can for a recovery. */
  readonly isGenesisGiven?: boolean;
  /** `decrypt` is a person's key, so it must open the node's files. */
  readonly mustOpen?: boolean;
  /** The number of the manifest up to which the chain's history is restored; default: the newest. */
  readonly seq?: number;
  readonly batchBytes?: number;
  /** Starts from no stored state, as a member does. */
  readonly fromBlock0?: boolean | undefined;
  readonly ignoresFindings?: boolean;
}

interface StateOptions {
  readonly states?: StateSource;
  /** `decrypt` opens the private state that this test stores, and no later test has it. */
  readonly hasPassingKey?: boolean;
  /** Absent if the test stores no state. */
  readonly openStateStore?: () => Promise<StateStore>;
  /** In seconds. A new state is stored once the blocks since the last one take this long to import. */
  readonly importBudget?: number | undefined;
  /** After this time, a test that has stored its state leaves the remaining blocks to the next. */
  readonly maxSeconds?: number | undefined;
  /** Replaces `places.args`. */
  readonly storageArgs?: readonly string[];
  readonly report?: VaultContext['report'];
}

/** A task in Fargate has no chain in its config, so its context says whether to store state. */
export interface StateContext extends VaultContext {
  readonly stateTask?: DrillOrder['stateTask'];
}

/** Drills a chain's restore. Unlike a set, a chain needs no protection from retention, which never removes chains. */
export async function testChain(
  ctx: VaultContext,
  request: DrillRequest & { readonly node: string; readonly seq: number | undefined },
  options: CommonTestOptions,
): Promise<DrillResult> {
  const { node, seq } = request;
  const { start, healthy, stay, jobs } = request;
  refuseOptions({ start }, `has no effect: ${node} is a chain, whose restore test starts its client anyway`);
  warnOfIgnoredOptions(ctx, { healthy, stay, jobs }, `${node} is a chain`);
  const readNewestChainRecord = async () => (await readChainState(options.vault, node)).last?.value;
  const { client, ...settings } = await resolveClientSettings(
    ctx,
    { ...request, prefersStored: true },
    node,
    readNewestChainRecord,
  );
  const given = { mustOpen: request.identity !== undefined, isGenesisGiven: request.genesis !== undefined };
  const chain = {
    ...(await openStateOptions(ctx, node, options.decrypt, request.recipient)),
    ...given,
    fromBlock0: request.fromBlock0,
    client,
    places: settings,
  };
  // The test checks the room itself, once it has read the history.
  return withDrillFolder(ctx, { dir: request.dir, neededBytes: 0 }, (dir, signal) =>
    drillChain(node, { ...options, ...chain, signal, dir, ...(seq !== undefined && { seq }) }),
  );
}

/** The stored state that a test starts from, and where it stores its own. A vault named with `--vault` is only read. */
export async function openStateOptions(
  ctx: StateContext,
  node: string,
  decrypt: Decryption | undefined,
  recipient?: string,
): Promise<StateOptions> {
  const vault = await ctx.openVault();
  const states = { found: await findStates(ctx, vault, node), decrypt };
  const options = { states, report: ctx.report, ...ctx.stateTask };
  const loaded = ctx.findConfig();
  const { restore } = findChainNode(loaded?.config, node) ?? {};
  const { stateFolder: folder, storeState = ctx.stateTask !== undefined, importBudget } = restore ?? {};
  const isReadOnly =
    ctx.isRehearsal === true ||
    (folder === undefined && (ctx.access.vault !== undefined || ctx.access.record === false));
  if (loaded === undefined || !storeState || isReadOnly) return options;
  const openStateStore = async (): Promise<StateStore> => ({
    vault: folder === undefined ? vault : await openVault({ folder }, loaded),
    janitor: await openJanitor(folder === undefined ? loaded.config.vault : { folder }, loaded),
    signer: await openSigner(loaded),
    encryption: await openEncryption(loaded, recipient),
  });
  return { ...options, openStateStore, importBudget, hasPassingKey: recipient !== undefined };
}

/**
 * Runs a chain's recovery into `options.dir`, with a client without connections. The times of the steps add up to the
 * recovery time. Rejects only if the drill says nothing about the history: with `NoSuchSet`, `ClientMissing`,
 * `ClientTooNew`, `ChainDamaged`, `UsageError`, the reason of `signal`, or a bug.
 */
export async function drillChain(node: string, options: ChainDrillOptions): Promise<DrillResult> {
  const startedAt = toInstant(options.clock.now());
  const began = options.elapsed();
  const { vault, seq: wanted } = options;
  const head = await (wanted === undefined
    ? readHeadManifest(vault, HISTORY, node)
    : readSealedManifest(vault, HISTORY, node, wanted));
  if (head === undefined) throw new NoSuchSet(`of the chain ${node}`, []);
  const steps: DrillStep[] = [];
  const runStep = createTimedStepRunner(steps, options);
  const { seq } = head.value;
  const history = await runStep(
    'prove the history',
    async () => requireVerifiedHistory(await readValidHistory(node, options, seq)),
    { kind: 'verify', began },
  );
  const { openStateStore, states: { found = [] } = {} } = options;
  // The test of an older backup must not push out the state of a newer one.
  const isOutdated = wanted !== undefined && found.some(({ state }) => state.seq > seq);
  const rules = await planRulesTest(head.value, options);
  // Nor must the partial state of a test from block 0 push out a higher one.
  const skipsStates = rules.isAsMember && found.length > 0;
  const storesState = openStateStore !== undefined && !isOutdated && !skipsStates;
  const writer = storesState
    ? createStateWriter(openStateStore, { ...options, manifest: head.value, steps, found })
    : undefined;

  const tested = { ...options, ignoresFindings: rules.isAsMember, ...(skipsStates && { states: { found: [] } }) };
  if (history !== undefined) await testRecovery(history, steps, tested, writer);
  await testAgainstRunningNode(head.value, options, runStep);
  steps.push(...rules.listClosingSteps(steps));
  const timed = steps.filter(({ name }) => name !== NEW_STATE_STEP && name !== RUNNING_NODE_STEP);
  return buildDrillRecord(head, { startedAt, endedAt: toInstant(options.clock.now()), steps }, timed);
}

async function testRecovery(
  history: ValidHistory,
  recorded: DrillStep[],
  options: ChainDrillOptions,
  writer: StateWriter | undefined,
): Promise<void> {
  const { network, node } = history.head.value;
  const { places, isFresh = false, isGenesisGiven = false } = options;
  const runStep = createTimedStepRunner(recorded, options);
  // No person is there to name the file.
  if (isFresh && (places.storedGenesis ?? places.genesis) === undefined)
    return runStep('check what a recovery needs', () =>
      Promise.reject(new NeedMissing(GENESIS_NEED, 'none is stored with a trusted signature')),
    );
  const { config, stored, need } = await readTestedConfig(history.head.value, options);
  const [own, restored] = [options.local?.config, config].map((each) =>
    each?.network === network ? findChainNode(each, node) : undefined,
  );
  // The stored config may be older than the files that this machine's names.
  const chain = own !== undefined && listOwnFiles(own).length > 0 ? own : restored;
  const bare = await buildTestJob(history, options);
  const { identity, ...key } = await locateTestedFiles(chain, bare.paths.datadir, options);
  const ctx = createTestContext({ ...options, ...key }, network);
  const hasFiles = chain !== undefined && listOwnFiles(chain).length > 0;
  const job = { ...bare, ctx, identity, hasFiles, isReadOnly: config?.vault.readOnly === true };
  const file = job.options?.genesis;
  const isExpected = isFresh || (stored?.storesGenesis === true && restored?.restore?.genesis !== undefined);
  const needs = [need, ...(file === undefined ? [] : [requireStoredGenesis(file, isExpected && !isGenesisGiven)])];
  const apply = createTemporaryImport(job, history.records, options, runStep, writer);
  await testSteps(listChainSteps(job), { ctx, target: { apply }, recorded }, { ...options, needs });
}

/** It names no live node. */
async function buildTestJob(history: ValidHistory, options: ChainDrillOptions): Promise<Omit<Job, 'ctx'>> {
  const { client, dir, places } = options;
  const { binary, container, storedGenesis } = places;
  const args = [...(options.storageArgs ?? places.args)];
  const stored = buildPlanFieldsFromHistory(history, options.vault, options.clock.now());
  const file = storedGenesis === undefined ? requireGenesis(places) : undefined;
  return {
    plan: { ...stored, client, binary, args, steps: [], hazards: [], notInFiles: [], after: [] },
    file: join(dir, 'plan.json'),
    // The first step says what is wrong with the file.
    genesis:
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the test then fails at its first step
      file === undefined ? tryParseJson(storedGenesis ?? '') : await readGenesisJson(file).catch(() => undefined),
    paths: { binary, container, args, datadir: join(dir, 'datadir'), genesis: 'GENESIS' },
    needsTessera: false,
    options: { genesis: file },
  };
}

/** The checks and the import of `restore apply`, without its survey of the live nodes. */
function createTemporaryImport(
  { plan, paths, identity }: Job,
  records: readonly BlockFile[],
  options: ChainDrillOptions,
  runStep: RunStep,
  writer: StateWriter | undefined,
): Run['apply'] {
  let installed: InstalledClient = { binary: paths.binary, version: undefined };
  const tested = {
    client: options.client,
    work: join(options.dir, 'work'),
    container: paths.container,
    environment: options.environment,
    args: paths.args,
    identity,
  };

  const buildJob = async ({ args, environment }: ClientOptions, genesis: string | undefined) => ({
    ...options,
    environment,
    now: options.clock.now(),
    version: installed.version,
    places: {
      ...paths,
      binary: installed.binary,
      container: locateTestedContainer(tested),
      args,
      genesis: requireGenesis({ genesis }),
    },
    work: tested.work,
    isTest: true,
    records,
    hasTessera: await hasPayloadSets(options.vault, plan.node),
    // No node runs on a drill's data. The drill's last step reports what is missing.
    acceptsNoPrivateState: true,
  });

  const check = async (genesis: string | undefined): Promise<void> => {
    const job = await buildJob(selectOptionsWithoutConfig(tested), genesis);
    try {
      installed = await checkChainPlan(plan, job, { records, newest: plan.head.number });
    } catch (error) {
      if (error instanceof ClientFailed) await runStep('start the client', () => Promise.reject(error));
      else throw error instanceof NoRoomForChain ? new NoRoomForTest(error.message) : error;
    }
    // The client would fail without the file, and the backup would be blamed.
    await readGenesisJson(job.places.genesis);
  };

  const restore = async (genesis: string | undefined): Promise<void> => {
    const chosen = await chooseClientOptions(tested, runStep, options.report);
    if (chosen === undefined) return;

    const job = await buildJob(chosen, genesis);
    // A real restore has all options, and could not tell that a state was made without one.
    const stateWriter = chosen.unknown.length === 0 ? writer : undefined;
    const head = await importAndStore(job, options, excuseClientFailures(runStep, chosen.unknown), stateWriter);
    if (head !== undefined) await markRestored(paths.datadir, plan, head);
  };

  return async (_plan, _file, { genesis, checksOnly } = {}) => {
    await (checksOnly === true ? check(genesis) : restore(genesis));
    return TESTED;
  };
}

/** Resolves to the restored head, unless a step has failed. */
async function importAndStore(
  request: ChainRestore,
  options: ChainDrillOptions,
  runStep: RunStep,
  writer: StateWriter | undefined,
): Promise<BlockRef | undefined> {
  const states = options.states && { ...options.states, ...(writer && { onTried: writer.onTried }) };
  const job = { ...request, states };
  const restored = await restoreChain(job, runStep, writer && createPartialStateSaver(writer, options, runStep));
  if (restored === undefined) return undefined;
  if (restored.isUnconfirmed === true)
    return runStep('check the nodes’ genesis', () =>
      Promise.reject(new GenesisUnconfirmed(restored.genesisDoubt ?? '')),
    );

  const found = await writer?.store(job, restored.head, false);
  if (options.hasPassingKey === true && found?.state.archive.encodings.includes('age'))
    if ((await runStep(NEW_STATE_STEP, () => restoreFromState(job, found))) === undefined) return undefined;
  return restored.head;
}

/** It does not count toward the recovery time. */
const NEW_STATE_STEP = 'restore from the new state';

/** Fills the directory once more, as the next recovery would. */
async function restoreFromState(job: ChainRestore, found: FoundState): Promise<StepResult<true>> {
  await rm(job.places.datadir, { recursive: true });
  let text = '';
  await restoreChain({ ...job, states: { decrypt: job.states?.decrypt, found: [found] } }, async (name, work) => {
    const result = await work();
    if (name === UNPACK_STEP) ({ text } = result);
    return result.value;
  });
  return { value: true, text };
}

const MIN_SAVE_INTERVAL_MS = 10 * 60_000;
/** Storing takes at most a tenth of a long test. */
const WORK_PER_SAVE = 9;

/** Stores the state of a long test now and then, so that the next one goes on from there however this one ends. */
function createPartialStateSaver(
  writer: StateWriter,
  { elapsed, maxSeconds = Infinity }: ChainDrillOptions,
  runStep: RunStep,
): BetweenBatches {
  const deadline = elapsed() + maxSeconds * 1000;
  let dueAt = elapsed() + MIN_SAVE_INTERVAL_MS;
  return async (job, expected) => {
    const began = elapsed();
    if (began < Math.min(dueAt, deadline)) return;
    const check = async () => {
      // A state that was built with an empty Tessera must not pass for one with private state.
      const { hashes = [] } = (await readMark(job.places.datadir)).privateTransactions ?? {};
      const isDoubtful = isTesseraConnected(job) && (await isTesseraMissingAllPayloads(job, job.genesis, hashes));
      return { value: isDoubtful ? undefined : await verifyHeadWithClient(job, expected), text: expected.hash };
    };
    const head = await runStep(`check block ${expected.number}`, check, { kind: 'check' });
    const isStored = head !== undefined && (await writer.store(job, head, true)) !== undefined;
    dueAt = elapsed() + Math.max(MIN_SAVE_INTERVAL_MS, WORK_PER_SAVE * (elapsed() - began));
    if (isStored && elapsed() >= deadline)
      await runStep('import the other blocks', () =>
        Promise.reject(new TestUnfinished(head.number, job.target.number)),
      );
  };
}

function requireVerifiedHistory(history: ValidHistory) {
  assertHistoryVerified(history);
  const { records } = history;
  const text = `${formatCount(records.length, 'file')}, blocks 0 to ${records.at(-1)?.end.number}: signatures, links and agreement`;
  return { value: history, text };
}
