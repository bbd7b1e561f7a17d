import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BlockFile, getEndBlock } from '#core/chain/chain.ts';
import { dropFailure } from '#core/errors.ts';
import { formatSetId, toInstant } from '#core/names.ts';
import type { ChainRestorePlan, PlannedChainFile } from '#core/restore/chain-plan.ts';
import { toListedStep } from '#core/restore/steps.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { Vault } from '#core/vault.ts';
import type { ChainPlanResult, ClientOverrides } from '#features/restore/contracts/chain.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { pickAccessBeyondPlan } from '#features/restore/shared/commands.ts';
import { writePlan } from '#features/restore/shared/plan-file.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { writeNewFile } from '#features/shared/system/new-file.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import type { Correction } from '#protocols/ethereum/genesis/correct.ts';
import { CLIENT_COMMANDS, type ClientPaths } from '#protocols/ethereum/restore/client-commands.ts';
import { chooseImportMethod, type ImportMethod } from '#protocols/ethereum/restore/import-method.ts';
import { selectImportOptions } from '#protocols/ethereum/restore/import-options.ts';
import { detectTesseraLinkSetting } from '#protocols/ethereum/restore/private-state.ts';
import { buildManualRestoreSteps } from '#protocols/ethereum/restore/restore.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { getDownloadCommand } from '#stores/kinds.ts';
import type { ChainSet } from '#vault/chain/chain-set.ts';
import { readRecoveryPoint } from '#vault/chain/observations.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { askClientIfInstalled } from './compatible-client.ts';
import { assessGenesisFile, explainAssessment, isCorrectionForNodes } from './corrected-genesis.ts';
import { allowDamageInPlan } from './covered-damage.ts';
import { findOwnNode, type Job, NO_DATADIR } from './job.ts';
import { listPlanHazards } from './plan-hazards.ts';
import { readRecoveryTime } from './recovery-time.ts';
import { type ClientSettings, provideGenesisFile, resolveClientSettings } from './settings.ts';
import { explainPassingOver } from './state-source.ts';
import { listChainSteps, listFilesOutsideBackup, toStartCommands } from './steps.ts';
import {
  compareLiveNodesWithBackup,
  compareVaultCopiesWithBackup,
  findChainConfig,
  type Survey,
  type SurveyedChain,
} from './survey.ts';
import { assertHistoryVerified, hasPayloadSets, readSoundHistory, type ValidHistory } from './valid-history.ts';

/** The blocks to restore, and the client that imports them. */
interface Planning {
  readonly ctx: VaultContext;
  readonly request: RestorePlanRequest;
  readonly configured: LoadedConfig | undefined;
  readonly history: ValidHistory;
  readonly chain: SurveyedChain;
  readonly isEarlierBranch: boolean;
  /** The plan's file, as the user names it. */
  readonly file: string;
  readonly settings: ClientSettings;
  /** The network's genesis; undefined if it is unknown. */
  readonly genesis: unknown;
}

/** How the blocks get into the data directory. */
interface PlannedImport {
  /** Undefined if the genesis is unknown. */
  readonly method: ImportMethod | undefined;
  /** The file of the changed genesis, if the import needs one. */
  readonly changedGenesis: string | undefined;
  /** The genesis file that the import uses. */
  readonly importGenesis: string | undefined;
  /** The network's genesis file, if the import uses another. */
  readonly networkGenesis: string | undefined;
  /** The genesis that a second `init` sets after the import. */
  readonly finalGenesis: string | undefined;
  readonly correctedGenesis: ChainRestorePlan['correctedGenesis'];
  /** What the comparison of the genesis with the headers has found. */
  readonly genesisHazards: readonly string[];
  readonly paths: ClientPaths;
  readonly hasTessera: boolean;
  readonly needsTessera: boolean;
  /** The command `restore apply`. */
  readonly apply: string;
}

/**
 * Plans a chain's restore from the vault, the config, and the surviving nodes and copies. Asks the client for its version.
 * Writes the plan to a file, and beside it the survivors' newer blocks, and the genesis if it comes from the vault or
 * the import needs a changed one.
 */
export async function planChainRestore(
  ctx: VaultContext,
  request: RestorePlanRequest,
  node: string,
  vault: Vault,
  set?: ChainSet,
): Promise<ChainPlanResult> {
  if ((request.to ?? request.only ?? request.at) !== undefined)
    throw new UsageError(
      `${node} is a chain, and is restored from genesis to its newest block`,
      'Leave out --to, --only and --at: other nodes would send newer blocks again anyway.',
    );

  const planning = await startPlanning(ctx, request, node, vault, set);
  const survey = await surveySurvivors(planning);
  const plannedImport = await planImport(planning, survey);
  const plan = await buildPlan(planning, survey, plannedImport);

  const { file, genesis } = planning;
  const { paths, needsTessera, apply, changedGenesis } = plannedImport;
  const job: Job = { ctx, plan, file, genesis, paths, needsTessera, apply };
  plan.start = toStartCommands(job);

  const own = findNodeForRun(planning);
  const run = formatRunCommand(planning, paths.datadir);
  await writePlan(ctx.resolvePath(file), plan);

  return {
    kind: 'chain',
    status: 'planned',
    plan,
    file,
    steps: listChainSteps({ ...job, ...own }).map(toListedStep),
    run: own && run,
    ...(changedGenesis !== undefined && { genesis: changedGenesis }),
    recoveryPoint: await readPlannedPoint(vault, planning.history),
    now: ctx.clock.now(),
  };
}

/** Reads the chain's history and the client's settings. A genesis from the vault is written beside the plan. */
async function startPlanning(
  ctx: VaultContext,
  request: RestorePlanRequest,
  node: string,
  vault: Vault,
  set: ChainSet | undefined,
): Promise<Planning> {
  const configured = ctx.findConfig();
  const publicKeys = await ctx.readTrustedKeys();
  const reading = { vault, publicKeys, signal: ctx.signal, ...allowDamageInPlan(ctx, request, node, vault) };
  const history = await readSoundHistory(node, reading, ctx.clock.now(), set?.seq);
  if (request.accept?.includes('unproven') !== true) assertHistoryVerified(history);

  const { network, seq } = history.head.value;
  const chain = { network, node, vault, records: history.records, publicKeys };
  const isEarlierBranch = set?.isEarlierBranch === true;
  const file = request.out ?? `restore-${node}-${seq}.json`;

  const resolved = await resolveClientSettings(ctx, request, node, async () => history.records.at(-1));
  const settings = { ...resolved, genesis: await provideGenesisFile(ctx, resolved, dirname(ctx.resolvePath(file))) };
  const genesis = await readGenesisIfUsable(settings, request);

  return { ctx, request, configured, history, chain, isEarlierBranch, file, settings, genesis };
}

/** Compares the surviving nodes and copies with the backup, and saves the nodes' newer blocks beside the plan. */
async function surveySurvivors({ ctx, request, configured, chain, file, genesis }: Planning): Promise<Survey> {
  const nodes = await compareLiveNodesWithBackup(ctx, configured, chain, genesis, {
    named: request.survivor,
    folder: dirname(ctx.resolvePath(file)),
  });
  const copies = await compareVaultCopiesWithBackup(ctx, chain, request.compare);

  return {
    survivors: [...nodes.survivors, ...copies.survivors],
    conflicts: [...nodes.conflicts, ...copies.conflicts],
    saved: nodes.saved,
  };
}

async function planImport(planning: Planning, { saved }: Survey): Promise<PlannedImport> {
  const { ctx, configured, chain, file, settings, genesis } = planning;
  const { client, binary, container, args } = settings;

  const blocks = { ...chain, saved };
  const assessment =
    settings.genesis === undefined ? undefined : await assessGenesisFile(client, settings.genesis, blocks);
  const { correction } = assessment ?? {};
  const usedGenesis: unknown = correction === undefined ? genesis : JSON.parse(correction.text);

  const method = usedGenesis === undefined ? undefined : chooseImportMethod(client, usedGenesis);
  const changedGenesisFile = ctx.resolvePath(`${file.replace(/\.json$/, '')}-genesis.json`);
  const changedGenesis = await writeImportGenesisIfNeeded(method, correction, changedGenesisFile);
  const importGenesis = changedGenesis ?? settings.genesis;
  const networkGenesis = changedGenesis === undefined ? undefined : settings.genesis;
  // GoQuorum refuses a second `init` that changes a past transition.
  const finalGenesis = correction === undefined || correction.isOnlyForImport ? networkGenesis : undefined;

  const files = { original: settings.genesis, corrected: changedGenesis };
  const genesisHazards = assessment === undefined ? [] : explainAssessment(assessment, files, settings);
  const correctedGenesis = correction && {
    file: changedGenesisFile,
    changes: [...correction.changes],
    isForNodes: isCorrectionForNodes(correction, settings.version),
  };

  const config = findChainConfig(configured, chain);
  const hasTessera = (await hasPayloadSets(chain.vault, chain.node)) || config?.components !== undefined;
  const needsTessera = hasTessera && detectTesseraLinkSetting(client, args, {}) === 'unset';

  const datadir = chooseDatadir(planning);
  const paths = { binary, container, datadir, genesis: importGenesis ?? 'GENESIS', args };
  const apply = formatApplyCommand(planning, datadir);

  const geneses = { changedGenesis, importGenesis, networkGenesis, finalGenesis, correctedGenesis, genesisHazards };
  return { method, ...geneses, paths, hasTessera, needsTessera, apply };
}

function chooseDatadir({ request, configured, chain }: Planning): string {
  if (request.datadir !== undefined) return request.datadir;

  const ofConfig = findChainConfig(configured, chain)?.restore?.datadir;
  return (ofConfig && configured?.path(ofConfig)) ?? NO_DATADIR;
}

/** The whole plan except `start`, which is derived from the rest. */
async function buildPlan(planning: Planning, survey: Survey, plannedImport: PlannedImport): Promise<ChainRestorePlan> {
  const { ctx, history, chain, isEarlierBranch, settings, genesis } = planning;
  const { survivors, saved, conflicts } = survey;
  const { method, importGenesis, networkGenesis, correctedGenesis, genesisHazards, paths, hasTessera } = plannedImport;
  const { client, version, binary, container, args } = settings;
  const { vault, node } = chain;

  const described = buildPlanFieldsFromHistory(history, vault, ctx.clock.now());
  const installed = await askClientIfInstalled(client, settings, ctx.childEnv);
  const database = describeDatabaseFormat(client, args);
  const stateNeeds = { database, version: installed.version, needsPrivateState: hasTessera };
  const lastBlock = (saved?.last ?? described.head).number;

  return {
    ...described,
    ...(isEarlierBranch && { earlierBranch: true }),
    client,
    ...(version !== undefined && { clientVersion: version }),
    ...(importGenesis !== undefined && { genesis: importGenesis }),
    ...(networkGenesis !== undefined && { networkGenesis }),
    ...(correctedGenesis && { correctedGenesis }),
    binary,
    ...(container && { container }),
    args: [...args],
    steps: listManualSteps(planning, plannedImport, described.files),
    hazards: [
      ...genesisHazards,
      ...(await listPlanHazards({ ...planning, method, datadir: paths.datadir, hasTessera, installed })),
    ],
    notInFiles: listFilesOutsideBackup({ client, clientVersion: version }, genesis),
    after: [...CLIENT_COMMANDS[client].after],
    survivors,
    ...(saved && { saved }),
    recoveryTime: await readRecoveryTime(ctx, { vault, node, lastBlock }, (state) =>
      explainPassingOver(state, chain, stateNeeds),
    ),
    conflicts,
  };
}

function listManualSteps(
  { chain, settings }: Planning,
  { method, paths, finalGenesis, needsTessera, apply }: PlannedImport,
  files: readonly PlannedChainFile[],
): ChainRestorePlan['steps'] {
  if (method?.kind === 'running')
    return [{ run: apply, why: 'run this on the machine of the client: only a running node takes these blocks' }];
  if (paths.container !== undefined)
    return [{ run: apply, why: `run this on a machine that has Docker and the image ${paths.container.image}` }];

  return buildManualRestoreSteps({
    client: settings.client,
    needsTessera,
    paths: { ...paths, args: selectImportOptions(settings.client, { args: paths.args, environment: {} }).args },
    networkGenesis: finalGenesis,
    work: `${paths.datadir}-work`,
    getObjectLocation: createObjectLocator(chain.vault.url),
    getDownloadCommand,
    files,
  });
}

/** The node that `restore run` would recover. Undefined without the chain's config or its genesis. */
function findNodeForRun({ ctx, configured, chain, genesis }: Planning): ReturnType<typeof findOwnNode> | undefined {
  const config = findChainConfig(configured, chain);
  if (configured === undefined || config === undefined || genesis === undefined) return undefined;

  return findOwnNode(configured, config, ctx.signal);
}

function formatApplyCommand({ ctx, file, settings }: Planning, datadir: string): string {
  const genesisOption = settings.genesis === undefined ? ['--genesis', 'GENESIS'] : [];
  const argv = ['restore', 'apply', quoteShellPath(file), '--to', quoteShellPath(datadir), ...genesisOption];
  return ctx.formatCommand(argv, pickAccessBeyondPlan(ctx.access));
}

function formatRunCommand({ ctx, request, file }: Planning, datadir: string): string {
  const given = Object.entries({ datadir, binary: request.binary, genesis: request.genesis });
  const options = given.flatMap(([name, path]) => (path === undefined ? [] : [`--${name}`, quoteShellPath(path)]));
  return ctx.formatCommand(['restore', 'run', quoteShellPath(file), ...options]);
}

/**
 * The config's genesis must be readable. `--genesis` may name a file on the client's machine, unless the client is
 * GoQuorum, whose steps depend on it.
 */
async function readGenesisIfUsable({ client, genesis }: ClientSettings, overrides: ClientOverrides): Promise<unknown> {
  if (genesis === undefined) return undefined;
  const mustRead = client === 'quorum' || overrides.genesis === undefined;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the file may be on the client's machine
  return mustRead ? readGenesisJson(genesis) : readGenesisJson(genesis).catch(dropFailure(UsageError));
}

/** If the import needs a modified genesis, writes it to `outputPath` and resolves to that path. */
async function writeImportGenesisIfNeeded(
  method: ImportMethod | undefined,
  correction: Correction | undefined,
  outputPath: string,
): Promise<string | undefined> {
  const converted = method?.kind === 'offline' ? method.genesis : undefined;
  const text = converted === undefined ? correction?.text : `${JSON.stringify(converted, undefined, 2)}\n`;
  if (text === undefined) return undefined;

  await writeNewFile(outputPath, text);
  return outputPath;
}

/** A damaged note of the run's backlog must not stop a recovery. */
async function readPlannedPoint(vault: Vault, { head }: ValidHistory): Promise<string> {
  const point = await readOrAddFinding([], head.value.agreement.key, () => readRecoveryPoint(vault, head.value));
  return point ?? head.value.sealedAt;
}

/** The part of a plan that comes from the vault. */
export function buildPlanFieldsFromHistory({ head, records, doubts }: ValidHistory, vault: Vault, now: Date) {
  const { network, node, protocol, seq, slot, sealedAt } = head.value;
  const end = getEndBlock(records.at(-1));
  if (end === null) throw new TypeError('a valid history has a record');
  return {
    format: 'ledgerhold/chain-restore-plan/1' as const,
    createdAt: toInstant(now),
    vault: vault.url,
    network,
    node,
    protocol,
    set: formatSetId(node, seq),
    seq,
    slot,
    sealedAt,
    manifest: head.sha256,
    head: end,
    accepted: doubts.map((why) => ({ hazard: 'unproven' as const, why })),
    files: records.map(toPlannedFile),
  };
}

const toPlannedFile = ({ node, file, start, end }: BlockFile): PlannedChainFile => ({
  key: getChainFileKey(node, file.name),
  file,
  start: start.number,
  end: end.number,
});

const createObjectLocator = (vaultUrl: string) => (key: string) =>
  vaultUrl.startsWith('file:')
    ? join(fileURLToPath(vaultUrl), key)
    : `${vaultUrl.replace(/\?.*$/, '').replace(/\/$/, '')}/${key}`;
