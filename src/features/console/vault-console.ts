import { pathToFileURL } from 'node:url';
import type { DamageMemory } from '#core/evidence/record.ts';
import { isSameVault, type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { withRequestLimit } from '#vault/access/request-limit.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listFailedTests } from '#vault/sets/failed-tests.ts';
import { readRunbook } from '../shared/advice/runbook.ts';
import { detectSetup } from '../shared/advice/setup.ts';
import { createContext, type VaultContext } from '../shared/context.ts';
import { listKnownNodes, readNodeActivity, readVaultCondition, toVaultFault } from './activity.ts';
import { createAdviceRenderer, renderRunbook } from './advice.ts';
import { openChainDownload } from './chain-file.ts';
import { readChangeMarks } from './change-marks.ts';
import type { NodeActivityJson } from './contract.ts';
import { listKnownSecrets } from './redact.ts';
import {
  type ConsoleOptions,
  type ConsoleService,
  type ConsoleSource,
  createConsoleService,
  GRACE_MS,
  POLL_MS,
  type SourceTools,
} from './service.ts';
import type { VaultReader } from './vault-reader.ts';
import { readBackup, readBackups, readRanges, readRetention } from './views/backups.ts';
import { readChain, readHistoryDownload } from './views/chain.ts';
import { createDaysReader } from './views/days.ts';
import { readFailures } from './views/failures.ts';
import { readMembersView } from './views/members.ts';
import { type Assess, createOverviewChecks, readOverview } from './views/overview.ts';
import { findBackupBeforeFall, readRecovery, readRecoverySteps } from './views/recovery.ts';
import { readReport } from './views/report.ts';
import { readTrend } from './views/trend.ts';
import { createVerdictWatch, isSeenDamage } from './views/verdict-watch.ts';

/** How long a view is reused while no run starts or ends. Requests to a bucket cost money. */
const MAX_AGE_MS = { folder: POLL_MS.idle, bucket: 60_000 };
/** How often the nodes are listed, and the vault is searched for changes other than runs. */
const INVENTORY_MS = { folder: 2 * POLL_MS.idle, bucket: 60_000 };
/** The S3 client retries for minutes, but the page should say soon that the vault is unreachable. */
const VAULT_TIMEOUT_SECONDS = 20;

export interface VaultConsoleOptions extends ConsoleOptions {
  /** The checks ask neither the running nodes nor AWS. */
  readonly offline?: boolean | undefined;
}

/** Opens the console of a vault. An unreachable vault is no error: the page shows it. */
export async function openVaultConsole(base: VaultContext, options: VaultConsoleOptions): Promise<ConsoleService> {
  const ctx = await withDamageMemory(base);
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const configured = loaded && createContext(ctx, loaded, ctx.access);
  const vault = withRequestLimit(await ctx.openVault());
  // A mistyped --public-key ends the command. The config's key may be out of reach, which the checks then report.
  if (ctx.access.publicKey !== undefined) await ctx.readTrustedKeys();
  const secrets = await listKnownSecrets(ctx.childEnv, loaded);
  const isOffline = options.offline === true;
  // A console that only reads starts faster without the code of its actions.
  const actions = options.allowActions ? (await import('./actions.ts')).createActions(ctx, configured) : {};
  return createConsoleService(ctx, options, (tools) => ({
    ...createVaultSource({ ctx, configured, vault }, isOffline, tools),
    secrets,
    actions,
  }));
}

/** Every view then shows the damage that an action has found, also if the vault takes no record of it. */
async function withDamageMemory(ctx: VaultContext): Promise<VaultContext> {
  const unrecordedDamage = new Map();
  const addMemory = (vault: Vault): Vault & DamageMemory => ({ ...forwardVault(vault), unrecordedDamage });
  const first = addMemory(await ctx.openVault());
  return {
    ...ctx,
    openVault: async () => first,
    watchVault: (vault) => (isSameVault(vault, first) ? addMemory(vault) : vault),
  };
}

function createVaultSource(
  { ctx, configured, vault }: Pick<VaultReader, 'ctx' | 'configured' | 'vault'>,
  isOffline: boolean,
  { cache, getPollMs }: SourceTools,
): Omit<ConsoleSource, 'secrets' | 'actions'> {
  const store = vault.url.startsWith('file:') ? 'folder' : 'bucket';
  const setup = detectSetup(ctx);
  /** While the vault is unreachable, the page keeps showing these in grey. */
  let lastKnown: { nodes: readonly NodeActivityJson[]; keys: string[] } = { nodes: [], keys: [] };

  const readInventory = async () => {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a key, nothing is shown as verified
    const [known, keys] = await Promise.all([listKnownNodes(vault, configured), ctx.readTrustedKeys().catch(() => [])]);
    const names = known.map(({ name }) => name);
    const [trust, marks] = await Promise.all([resolveTrustedKeys(vault, keys), readChangeMarks(vault, names)]);
    return { known, trust, marks };
  };
  const readActivity = async () => {
    const condition = await readVaultCondition(vault);
    const version = JSON.stringify(condition);
    const reuse = { maxAgeMs: INVENTORY_MS[store], graceMs: GRACE_MS, version };
    const { known, trust, marks } = await cache.read('inventory', reuse, readInventory);
    const nodes = await mapConcurrent(known, (node) => readNodeActivity(vault, configured, node, ctx.clock.now()));
    return { ...condition, nodes, trust, marks };
  };
  const readActivityInTime = () =>
    withTimeLimit(VAULT_TIMEOUT_SECONDS, undefined, readActivity).catch((error: unknown) => {
      if (!(error instanceof CheckTimedOut)) throw error;
      const message = `${vault.url} has not answered within ${VAULT_TIMEOUT_SECONDS} s`;
      throw new VaultUnavailable(message, 'Check the network, or the disk. The console keeps trying.');
    });
  const readSharedActivity = () => {
    // The version changes when an action starts, so that its run appears at once.
    const reuse = { version: String(getPollMs([])), failureMs: POLL_MS.idle };
    return cache.read('activity', { ...reuse, maxAgeMs: ({ nodes }) => getPollMs(nodes) }, readActivityInTime);
  };
  const verdict = createVerdictWatch();
  const readVersion = async () => {
    const { fault, nodes, marks } = await readSharedActivity();
    const runs = nodes.map(({ name, newest, lastFailure }) => [name, newest, lastFailure?.at]);
    return JSON.stringify([fault, runs, marks, verdict.countChanges()]);
  };
  const assess: Assess = async (isPartial) => {
    // An action and "Read again" empty the cache, and with it the answers of the nodes.
    const checks = await cache.read('checks', { maxAgeMs: Infinity }, async () => createOverviewChecks(ctx, isOffline));
    return checks(isPartial);
  };
  const assessVault = async () =>
    cache.read('vault checks', { version: await readVersion(), maxAgeMs: MAX_AGE_MS[store] }, () => assess(true));
  const listSeenDamage: VaultReader['listSeenDamage'] = async () =>
    verdict.hasDamage() ? (await assessVault()).findings.filter(isSeenDamage) : [];
  const findKeptBackup: VaultReader['findKeptBackup'] = (node) => findBackupBeforeFall(vault, node, assessVault);
  const withReader =
    <Query, Data>(read: (reader: VaultReader, query: Query) => Promise<Data>) =>
    async (query: Query) => {
      const { nodes, trust } = await readSharedActivity();
      const readFailedTests: VaultReader['listFailedTests'] = async (node, from) => {
        const reuse = { version: await readVersion(), maxAgeMs: Infinity };
        return cache.read(`failed tests ${node} ${from}`, reuse, () => listFailedTests(vault, node, trust, from));
      };
      return read(
        { ctx, configured, vault, trust, nodes, listSeenDamage, findKeptBackup, listFailedTests: readFailedTests },
        query,
      );
    };

  return {
    async readState() {
      const common = {
        location: vault.url.replace(pathToFileURL(`${ctx.resolvePath('.')}/`).href, ''),
        member: null,
      };
      const configuredNetwork = configured?.config.network ?? null;
      try {
        const { network, fault, nodes, trust } = await readSharedActivity();
        lastKnown = { nodes: nodes.map((node) => ({ ...node, run: null })), keys: [...trust.keys()] };
        return { ...common, network: network ?? configuredNetwork, fault, nodes, keys: lastKnown.keys };
      } catch (error) {
        return { ...common, network: configuredNetwork, fault: toVaultFault(error), ...lastKnown };
      }
    },
    readVersion,
    renderAdvice: createAdviceRenderer(setup),
    maxAgeMs: MAX_AGE_MS[store],
    firstView: 'overview',
    views: {
      overview: withReader(async (reader, query) => {
        const overview = await readOverview(reader, query, assess);
        if (!overview.isPartial) verdict.note(overview.assessment, reader.nodes);
        return overview;
      }),
      days: withReader(createDaysReader()),
      backups: withReader(readBackups),
      backup: withReader(readBackup),
      trend: withReader(readTrend),
      retention: withReader(readRetention),
      ranges: withReader(readRanges),
      chain: withReader(readChain),
      history: withReader(readHistoryDownload),
      failures: withReader(readFailures),
      members: withReader(readMembersView),
      recovery: withReader(readRecovery),
      steps: (query) => readRecoverySteps(ctx, isOffline ? undefined : configured, query, findKeptBackup),
      report: withReader(readReport),
      runbook: async (query) => ({ markdown: renderRunbook((await readRunbook(query)).markdown, setup) }),
    },
    openChainFile: withReader(openChainDownload),
  };
}
