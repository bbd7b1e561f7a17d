import { dirname } from 'node:path';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { ChainPreviewed, ChainRestored } from '#features/restore/contracts/results.ts';
import type { ApplyRequest, RestoreTarget } from '#features/restore/contracts/target.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { resolveProgramPath } from '#features/shared/system/paths.ts';
import { UsageError, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { readGenesisJson } from '#features/verify/genesis.ts';
import { parseClientVersion } from '#protocols/ethereum/clients.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { detectTesseraLinkSetting } from '#protocols/ethereum/restore/private-state.ts';
import { findAncientFolder } from './ancient-folder.ts';
import { applyChainPlan, type ChainApplyOptions, checkChainPlan } from './apply.ts';
import { isParentMissing } from './datadir.ts';
import { DatadirUnusable, RestoreConflict } from './errors.ts';
import { requireGenesis } from './settings.ts';
import { findStates } from './state-source.ts';
import { toStartCommands } from './steps.ts';
import { compareLiveNodesWithBackup, findChainConfig, listSurvivorConflicts, type Survey } from './survey.ts';
import { hasPayloadSets } from './valid-history.ts';

interface ChainJob {
  readonly ctx: VaultContext;
  readonly plan: ChainRestorePlan;
  readonly request: ApplyRequest;
}

/** Brings a data directory up to a plan's last block, with the installed client. */
export const chainTarget: RestoreTarget<ChainJob> = {
  preview: previewChain,
  apply: (job) => (job.request.chain?.checksOnly === true ? previewChain(job) : applyChain(job)),
  undo: { whyNot: 'a chain is restored into a new folder, so there is nothing to undo', remedy: 'Remove its folder.' },
};

export function requireDatadir({ chain }: ApplyRequest): string {
  if (chain?.datadir !== undefined) return chain.datadir;
  throw new UsageError(
    'the plan restores a chain, and needs a folder for it',
    'Name a new data directory: --to FOLDER.',
  );
}

async function previewChain(job: ChainJob): Promise<ChainPreviewed> {
  const { options, survivors } = await checkChainJob(job);
  return { kind: 'chain-previewed', status: 'previewed', plan: job.plan, datadir: options.places.datadir, survivors };
}

async function applyChain(job: ChainJob): Promise<ChainRestored> {
  const { ctx, plan } = job;
  const { client } = plan;
  const { options, checked, genesis, survivors, conflicts } = await checkChainJob(job);
  const { places } = options;
  const restored = await applyChainPlan(plan, checked, options);
  const { head, privateState, genesisDoubt } = restored;
  if (genesisDoubt !== undefined) {
    const message = `the node may refuse the network’s next blocks: ${genesisDoubt}. Check that the nodes run with ${places.genesis}.`;
    ctx.report({ type: 'warning', message });
  }
  if (privateState === 'not-checked') {
    const message =
      'private state is not checked, because the rules of past blocks have changed, and no header covers it. Compare it with another party’s.';
    ctx.report({ type: 'warning', message });
  }
  const version = parseClientVersion(head.client);
  if (version !== undefined && version !== (plan.clientVersion ?? version)) {
    const message = `${CLIENT_COMMANDS[client].title} ${version} has made this database, but the network ran ${plan.clientVersion}. A node older than ${version} may not start on it.`;
    ctx.report({ type: 'warning', message });
  }
  // Tessera is needed even if this node has no private state: a Raft restore imports the blocks into every node, and
  // other nodes may be parties to private transactions.
  const needsTessera = privateState !== 'none' && detectTesseraLinkSetting(client, plan.args, {}) === 'unset';
  const file = job.request.planFile;
  const paths = { ...places, genesis: plan.correctedGenesis?.file ?? places.genesis };
  return {
    kind: 'chain-restored',
    status: 'restored',
    plan,
    datadir: places.datadir,
    ...restored,
    survivors,
    conflicts,
    after: CLIENT_COMMANDS[client].after,
    start: toStartCommands({ ctx, plan: { ...plan, survivors }, file, genesis, paths, needsTessera }),
  };
}

/** Runs the checks that a dry run and a restore share. Rejects with `RestoreConflict`, or like `checkChainPlan`. */
async function checkChainJob(job: ChainJob) {
  const { ctx, plan, request } = job;
  warnOfIgnoredOptions(ctx, { jobs: request.jobs, replaceClaims: request.replaceClaims }, 'this plan restores a chain');
  const loaded = ctx.findConfig();
  const options = await prepareApplyOptions(job, loaded);
  const checked = await checkChainPlan(plan, options);
  if (isParentMissing(options.places.datadir)) throw new DatadirUnusable(options.places.datadir, 'ENOENT');
  const genesis = await readGenesisJson(options.places.genesis);
  const takesSurvivors = request.chain?.takesSurvivors === true;
  const currentSurvey = await compareLiveNodesWithBackup(
    ctx,
    loaded,
    { ...plan, ...options, records: checked.records },
    genesis,
    takesSurvivors ? { folder: dirname(ctx.resolvePath(request.planFile)) } : {},
  );
  const { survivors, conflicts } = updateSurvey(
    plan,
    currentSurvey,
    checked.newest,
    request.chain?.genesis !== undefined,
  );
  const { saved } = currentSurvey;
  const last = saved?.last.number ?? plan.head.number;
  const unsaved = survivors.find(({ kind, state, head = 0 }) => kind !== 'copy' && state === 'ahead' && head > last);
  if (takesSurvivors && unsaved !== undefined) {
    const remedy = 'Start that node without peers, or put the file with its blocks beside the plan.';
    conflicts.push({ hazard: 'newer-copy', why: `the blocks after ${last} are not at hand: ${unsaved.text}`, remedy });
  }
  const accepted = request.chain?.accept ?? [];
  const refused = conflicts.filter(({ hazard }) => !accepted.includes(hazard));
  if (refused.length > 0) throw new RestoreConflict(refused);
  return { options: { ...options, saved }, checked, genesis, survivors, conflicts };
}

async function prepareApplyOptions(job: ChainJob, loaded: LoadedConfig | undefined): Promise<ChainApplyOptions> {
  const { ctx, plan, request } = job;
  const { binary: named, accept = [] } = request.chain ?? {};
  const binary = named === undefined ? (plan.binary ?? 'geth') : resolveProgramPath(named, ctx.resolvePath);
  const datadir = ctx.resolvePath(requireDatadir(request));
  const genesis = resolveNetworkGenesisPath(job);
  const vault = await openPlanVault(ctx, plan);
  const config = findChainConfig(loaded, plan);
  const container = named === undefined ? plan.container : undefined;
  const places = { datadir, binary, container, genesis, args: plan.args };
  return {
    vault,
    publicKeys: await ctx.readTrustedKeys(),
    now: ctx.clock.now(),
    places,
    ancientFolder: await findAncientFolder({ client: plan.client, places, environment: ctx.childEnv }),
    environment: ctx.childEnv,
    hasTessera:
      plan.client === 'quorum' && (config?.components !== undefined || (await hasPayloadSets(vault, plan.node))),
    acceptsNoPrivateState: accept.includes('no-private-state'),
    signal: ctx.signal,
    report: ctx.report,
    states: { found: await findStates(ctx, vault, plan.node), decrypt: await openDecryption(ctx, request.identity) },
  };
}

/** The path of the network's own genesis. Throws `UsageError` if it is unknown. */
function resolveNetworkGenesisPath({ ctx, plan, request }: ChainJob): string {
  if (request.chain?.genesis !== undefined) return ctx.resolvePath(request.chain.genesis);
  return plan.networkGenesis ?? requireGenesis({ genesis: plan.genesis });
}

/**
 * Updates the plan's survey with the nodes that answer now. A node that has become unreachable may still come back, so
 * it keeps its planned state.
 */
function updateSurvey(
  plan: ChainRestorePlan,
  currentSurvey: Survey,
  newestVaultBlock: number,
  hasOtherGenesis: boolean,
): Survey {
  const planned = plan.survivors ?? [];
  const isSurvivorReachableNow = (survivorName: string) =>
    currentSurvey.survivors.some((each) => each.name === survivorName && each.state !== 'unknown');
  // Two nodes that forked after the backup each look merely ahead of it. The fork shows only if both answer.
  const isRivalUnreachable = planned.some(
    ({ kind, name, state }) => kind !== 'copy' && state === 'ahead' && !isSurvivorReachableNow(name),
  );
  const current = currentSurvey.survivors.filter(({ name, state }) => {
    const before = planned.find((each) => each.name === name)?.state;
    if (state === 'unknown') return before === undefined;
    return !(state === 'ahead' && before === 'other-branch' && isRivalUnreachable);
  });
  const remembered = planned.filter(({ name }) => !current.some((each) => each.name === name));
  const survivors = [...current, ...remembered];
  const rules = hasOtherGenesis ? [] : (plan.conflicts ?? []).filter(({ hazard }) => hazard === 'other-rules');
  const conflicts = [...currentSurvey.conflicts, ...remembered.flatMap(listSurvivorConflicts), ...rules];
  if (newestVaultBlock <= plan.head.number) return { survivors, conflicts };
  const text = `the vault is at block ${newestVaultBlock}, ${newestVaultBlock - plan.head.number} ahead of the plan`;
  survivors.push({ name: 'the vault', kind: 'copy', state: 'ahead', head: newestVaultBlock, text });
  // The vault's newer blocks count as the only copy only if nodes were surveyed: without a config none was, and the
  // network may still be running.
  const isOnlyCopy =
    currentSurvey.survivors.length > 0 &&
    !currentSurvey.survivors.some(({ state, head = 0 }) => state === 'ahead' && head >= newestVaultBlock);
  if (isOnlyCopy) {
    conflicts.push({
      hazard: 'newer-copy',
      why: `${text}, and no node that answers has these blocks`,
      remedy: 'Make a new plan.',
    });
  }
  return { survivors, conflicts };
}
