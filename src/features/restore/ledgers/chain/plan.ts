import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { type ChainRecord, getEndBlock } from '../../../../core/chain/chain.ts';
import { toPublicGenesis } from '../../../../core/chain/public-genesis.ts';
import { ignoreError } from '../../../../core/errors.ts';
import { formatSetId, toInstant } from '../../../../core/names.ts';
import { tryParseJson } from '../../../../core/parsing/json.ts';
import { isOlderVersion } from '../../../../core/parsing/versions.ts';
import type { ChainRestorePlan, PlannedChainFile } from '../../../../core/restore/chain-plan.ts';
import { type ListedStep, toListedStep } from '../../../../core/restore/steps.ts';
import { quoteShellPath } from '../../../../core/text/shell-quote.ts';
import type { Vault } from '../../../../core/vault.ts';
import { readTextFile } from '../../../../io/system/text-file.ts';
import { toTesseraNodeName } from '../../../../protocols/ethereum/payloads.ts';
import { CLIENT_COMMANDS } from '../../../../protocols/ethereum/restore/client-commands.ts';
import { chooseImportMethod, type ImportMethod } from '../../../../protocols/ethereum/restore/import-method.ts';
import { detectTesseraLinkSetting } from '../../../../protocols/ethereum/restore/private-state.ts';
import {
  CONSENSUS_CLIENT_ADVICE,
  describeConsensusClientGap,
} from '../../../../protocols/ethereum/restore/proof-of-stake.ts';
import { buildManualRestoreSteps } from '../../../../protocols/ethereum/restore/restore.ts';
import { describeDatabaseFormat } from '../../../../protocols/ethereum/restore/storage.ts';
import { listStorageHazards } from '../../../../protocols/ethereum/restore/storage-hazards.ts';
import { getDownloadCommand } from '../../../../stores/kinds.ts';
import type { ChainSet } from '../../../../vault/chain/chain-set.ts';
import { readStoredGenesis } from '../../../../vault/chain/genesis.ts';
import { getChainFileKey } from '../../../../vault/layout/layout.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { writeNewFile } from '../../../shared/system/new-file.ts';
import { UsageError } from '../../../shared/usage-error.ts';
import { readGenesisJson } from '../../../verify/genesis.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { pickAccessBeyondPlan } from '../../shared/commands.ts';
import { writePlan } from '../../shared/plan-file.ts';
import { askClientIfInstalled, describeIncompatibility } from './compatible-client.ts';
import { allowDamageInPlan } from './covered-damage.ts';
import { isParentMissing } from './datadir.ts';
import { findOwnNode, NO_DATADIR } from './job.ts';
import { readRecoveryTime } from './recovery-time.ts';
import { type ClientOverrides, type ClientSettings, provideGenesisFile, resolveClientSettings } from './settings.ts';
import { explainPassingOver } from './state-source.ts';
import { listChainSteps, listFilesOutsideBackup, toStartCommands } from './steps.ts';
import { compareLiveNodesWithBackup, compareVaultCopiesWithBackup, findChainConfig } from './survey.ts';
import { assertHistoryVerified, hasPayloadSets, readSoundHistory, type ValidHistory } from './valid-history.ts';

export interface ChainPlanResult {
  readonly kind: 'chain';
  readonly status: 'planned';
  readonly plan: ChainRestorePlan;
  readonly file: string;
  /** The file of the changed genesis, if the import needs one. */
  readonly genesis?: string;
  readonly now: Date;
  readonly steps: readonly ListedStep[];
  /** The command that carries out the steps. It needs the config and the genesis. */
  readonly run: string | undefined;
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
  const configured = ctx.findConfig();
  const publicKeys = await ctx.readTrustedKeys();
  const reading = { vault, publicKeys, signal: ctx.signal, ...allowDamageInPlan(ctx, request, node, vault) };
  const history = await readSoundHistory(node, reading, ctx.clock.now(), set?.seq);
  if (request.accept?.includes('unproven') !== true) assertHistoryVerified(history);
  const { seq } = history.head.value;
  const file = request.out ?? `restore-${node}-${seq}.json`;
  const resolved = await resolveClientSettings(ctx, request, node, async () => history.records.at(-1));
  const settings = { ...resolved, genesis: await provideGenesisFile(ctx, resolved, dirname(ctx.resolvePath(file))) };
  const { client, version, binary, args } = settings;
  const genesis = await readGenesisIfUsable(settings, request);
  const chain = { network: history.head.value.network, node, vault, records: history.records, publicKeys };
  const nodes = await compareLiveNodesWithBackup(ctx, configured, chain, genesis, {
    named: request.survivor,
    folder: dirname(ctx.resolvePath(file)),
  });
  const { saved } = nodes;
  const copies = await compareVaultCopiesWithBackup(ctx, chain, request.compare);
  const survivors = [...nodes.survivors, ...copies.survivors];
  const method = genesis === undefined ? undefined : chooseImportMethod(client, genesis);
  const changed = await writeImportGenesisIfNeeded(
    method,
    ctx.resolvePath(`${file.replace(/\.json$/, '')}-genesis.json`),
  );
  const config = findChainConfig(configured, chain);
  const hasTessera = (await hasPayloadSets(vault, node)) || config?.components !== undefined;
  const needsTessera = hasTessera && detectTesseraLinkSetting(client, args, {}) === 'unset';
  const datadir =
    request.datadir ?? (config?.restore?.datadir && configured?.path(config.restore.datadir)) ?? NO_DATADIR;
  const unknown = settings.genesis === undefined ? ['--genesis', 'GENESIS'] : [];
  const apply = ctx.formatCommand(
    ['restore', 'apply', quoteShellPath(file), '--to', quoteShellPath(datadir), ...unknown],
    pickAccessBeyondPlan(ctx.access),
  );
  const described = buildPlanFieldsFromHistory(history, vault, ctx.clock.now());
  const importGenesis = changed ?? settings.genesis;
  const networkGenesis = changed === undefined ? undefined : settings.genesis;
  const paths = { binary, datadir, genesis: importGenesis ?? 'GENESIS', args };
  const manual = {
    client,
    needsTessera,
    paths,
    networkGenesis,
    work: `${datadir}-work`,
    getObjectLocation: createObjectLocator(vault.url),
    getDownloadCommand,
  };
  const installed = await askClientIfInstalled(client, binary, ctx.childEnv);
  const needs = {
    database: describeDatabaseFormat(client, args),
    version: installed.version,
    needsPrivateState: hasTessera,
  };
  const lastBlock = (saved?.last ?? described.head).number;
  const network = { client, clientVersion: version };
  const consensusGap = describeConsensusClientGap(network, genesis);
  const plan: ChainRestorePlan = {
    ...described,
    ...(set?.isEarlierBranch === true && { earlierBranch: true }),
    client,
    ...(version !== undefined && { clientVersion: version }),
    ...(importGenesis !== undefined && { genesis: importGenesis }),
    ...(networkGenesis !== undefined && { networkGenesis }),
    binary,
    args: [...args],
    steps:
      method?.kind === 'running'
        ? [{ run: apply, why: 'run this on the machine of the client: only a running node takes these blocks' }]
        : buildManualRestoreSteps({ ...manual, files: described.files }),
    hazards: [
      ...(set?.isEarlierBranch === true ? [EARLIER_BRANCH] : []),
      ...listClientHazards(settings, installed, genesis),
      ...(await listGenesisHazards(settings, (await readStoredGenesis(vault, node, publicKeys))?.value.text)),
      ...(consensusGap === undefined ? [] : [`${consensusGap}. ${CONSENSUS_CLIENT_ADVICE}`]),
      ...listStorageHazards(client, args),
      ...(isParentMissing(ctx.resolvePath(datadir)) ? [describeMissingParent(datadir)] : []),
      ...CLIENT_COMMANDS[client].hazards,
      ...(client === 'quorum' ? listImportMethodHazards(method) : []),
      ...(hasTessera ? [describeRestorePayloadsFirstHazard(toTesseraNodeName(node))] : []),
    ],
    notInFiles: listFilesOutsideBackup(network, genesis),
    after: [...CLIENT_COMMANDS[client].after],
    survivors,
    ...(saved && { saved }),
    recoveryTime: await readRecoveryTime(ctx, { vault, node, lastBlock }, (state) =>
      explainPassingOver(state, chain, needs),
    ),
    conflicts: [...nodes.conflicts, ...copies.conflicts],
  };
  const job = { ctx, plan, file, genesis, paths, needsTessera, apply };
  plan.start = toStartCommands(job);
  const own = configured && config && genesis !== undefined ? findOwnNode(configured, config, ctx.signal) : undefined;
  const given = Object.entries({ datadir, binary: request.binary, genesis: request.genesis });
  const options = given.flatMap(([name, path]) => (path === undefined ? [] : [`--${name}`, quoteShellPath(path)]));
  const run = ctx.formatCommand(['restore', 'run', quoteShellPath(file), ...options]);
  await writePlan(ctx.resolvePath(file), plan);
  return {
    kind: 'chain',
    status: 'planned',
    plan,
    file,
    steps: listChainSteps({ ...job, ...own }).map(toListedStep),
    run: own && run,
    ...(changed !== undefined && { genesis: changed }),
    now: ctx.clock.now(),
  };
}

/**
 * The config's genesis must be readable. `--genesis` may name a file on the client's machine, unless the client is
 * GoQuorum, whose steps depend on it.
 */
async function readGenesisIfUsable({ client, genesis }: ClientSettings, overrides: ClientOverrides): Promise<unknown> {
  if (genesis === undefined) return undefined;
  const mustRead = client === 'quorum' || overrides.genesis === undefined;
  return mustRead ? readGenesisJson(genesis) : readGenesisJson(genesis).catch(ignoreError(UsageError));
}

/** If the import needs a modified genesis, writes it to `outputPath` and resolves to that path. */
async function writeImportGenesisIfNeeded(
  method: ImportMethod | undefined,
  outputPath: string,
): Promise<string | undefined> {
  if (method?.kind !== 'offline' || method.genesis === undefined) return undefined;
  await writeNewFile(outputPath, `${JSON.stringify(method.genesis, undefined, 2)}\n`);
  return outputPath;
}

/** GoQuorum's hazards that depend on the genesis. */
function listImportMethodHazards(method: ImportMethod | undefined): string[] {
  if (method === undefined) {
    return [
      'The steps by hand fail for some networks, such as those with a validator contract. Give --genesis FILE to get the steps for yours.',
    ];
  }
  if (method.kind === 'running') {
    return [
      `GoQuorum’s command \`import\` cannot restore this chain, because ${method.why}. \`restore apply\` gives the blocks to a running node without peers, by admin_importChain, which is slower.`,
    ];
  }
  if (method.genesis === undefined) return [];
  return [
    'The import needs a genesis with a block period of 1 s. Never skip the last step, which sets the network’s own rules with a second `init`.',
  ];
}

function listClientHazards(
  { client, binary, version: network }: ClientSettings,
  { version, problem }: Awaited<ReturnType<typeof askClientIfInstalled>>,
  genesis: unknown,
): string[] {
  if (problem !== undefined) return [problem];
  const unfit = describeIncompatibility(client, genesis, { binary, version });
  if (unfit !== undefined) return [unfit];
  if (version === undefined || version === (network ?? version)) return [];
  const risk = isOlderVersion(version, network)
    ? 'It may not know the chain’s newest rules'
    : 'An older node may not start on its database';
  return [`${binary} is version ${version}, but the network ran ${network}. ${risk}.`];
}

/** Restore tests use the vault's genesis, so none has tried a file that was edited since the last backup. */
async function listGenesisHazards({ genesis }: ClientSettings, stored: string | undefined): Promise<string[]> {
  const text = genesis === undefined ? '' : await readTextFile(genesis).catch(() => '');
  if (stored === undefined || tryParseJson(text) === undefined) return [];
  if (isDeepStrictEqual(JSON.parse(toPublicGenesis(text)), tryParseJson(stored))) return [];
  return [
    `${genesis} differs from the genesis of the last backup. Unless the members have agreed on that change, move the file away, and plan again with the stored one.`,
  ];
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

const describeMissingParent = (datadir: string): string =>
  `The parent folder of ${datadir} did not exist when this plan was made. Mount its disk, or create it, before the restore.`;

const EARLIER_BRANCH =
  'The chain has left this branch. Keep the restored node without peers, unless the members have agreed to go back to it: docs/runbooks/blocks-replaced.md.';

const describeRestorePayloadsFirstHazard = (payloadNodeName: string): string =>
  `The private payloads are in the backups of ${payloadNodeName}: restore them first (\`ledgerhold restore plan --node ${payloadNodeName}\`). Then put Tessera’s keys in place, start it, and set PRIVATE_CONFIG to its socket before the import.`;

const toPlannedFile = ({ node, file, start, end }: ChainRecord): PlannedChainFile => ({
  key: getChainFileKey(node, file.name),
  file,
  start: start.number,
  end: end.number,
});

const createObjectLocator = (vaultUrl: string) => (key: string) =>
  vaultUrl.startsWith('file:')
    ? join(fileURLToPath(vaultUrl), key)
    : `${vaultUrl.replace(/\?.*$/, '').replace(/\/$/, '')}/${key}`;
