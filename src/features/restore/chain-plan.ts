import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { chainPlanNouns, chainPlanText } from '../../cli/render/restore/chain.ts';
import { isChainNode } from '../../config/order.ts';
import { type ChainRecord, getEndBlock } from '../../core/chain/chain.ts';
import { formatSetId, Instant } from '../../core/names.ts';
import type { ChainRestorePlan, PlannedChainFile } from '../../core/restore/chain-plan.ts';
import type { AcceptableHazard } from '../../core/restore/choose-set.ts';
import { quoteShellPath } from '../../core/shell-quote.ts';
import type { Vault } from '../../core/vault.ts';
import { toPayloadNodeName } from '../../protocols/ethereum/payloads.ts';
import { CLIENT_COMMANDS } from '../../protocols/ethereum/restore/client-commands.ts';
import { describeGethIncompatibility, needsOldGeth } from '../../protocols/ethereum/restore/geth-versions.ts';
import { chooseImportMethod, type ImportMethod } from '../../protocols/ethereum/restore/import-method.ts';
import { readTesseraLink } from '../../protocols/ethereum/restore/private-state.ts';
import { buildManualRestoreSteps } from '../../protocols/ethereum/restore/restore.ts';
import { listStartSteps } from '../../protocols/ethereum/restore/start-steps.ts';
import type { ChainSet } from '../../vault/chain/chain-set.ts';
import { getChainFileKey } from '../../vault/layout.ts';
import { listVaultNodes } from '../../vault/manifests.ts';
import { type LoadedConfig, loadedIfThere } from '../shared/config.ts';
import { writeNewFile } from '../shared/new-file.ts';
import { ownCommand } from '../shared/own-command.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { publicKeysMeant, type TrustFlags } from '../shared/trust.ts';
import { type VaultFlag, vaultMeant } from '../shared/vaults.ts';
import { findClient } from './apply/chain/client.ts';
import { ClientFailed, ClientMissing } from './apply/chain/errors.ts';
import { gethVersion } from './apply/chain/fit-client.ts';
import { readGenesis } from './apply/chain/restore.ts';
import { hasPayloadSets, refuseDoubt, type SoundHistory, soundHistory } from './apply/chain/sound-history.ts';
import { writePlan } from './plan-file.ts';
import { type ClientFlags, type ClientSettings, clientSettings } from './settings.ts';
import { findChainConfig, surveyCopies, surveyNodes } from './survey.ts';

export interface ChainPlanFlags extends TrustFlags, ClientFlags {
  readonly datadir?: string;
  readonly out?: string;
  /** URLs of nodes beside the config's. */
  readonly survivor?: readonly string[];
  /** Other copies of the history. */
  readonly compare?: readonly string[];
  readonly accept?: readonly AcceptableHazard[];
}

/**
 * Reads the vault, the config, and what survives of the chain elsewhere. Starts only `geth version`. Writes the plan to a
 * file, and also the genesis if the import needs a changed one.
 */
export async function restoreChainPlan(
  shell: CliContext,
  flags: ChainPlanFlags,
  node: string,
  vault: Vault,
  loaded: LoadedConfig | undefined,
  set?: ChainSet,
): Promise<CommandResult> {
  const publicKeys = await publicKeysMeant(shell, flags);
  const history = await soundHistory(node, { vault, publicKeys, signal: shell.signal }, set?.seq);
  if (flags.accept?.includes('unproven') !== true) refuseDoubt(history);
  const { seq } = history.head.value;
  const file = flags.out ?? `restore-${node}-${seq}.json`;
  const settings = await clientSettings(flags, shell.cwd, loaded, node, async () => history.records.at(-1));
  const { client, binary, args } = settings;
  const genesis = await readGenesisIfUsable(settings);
  const chain = { network: history.head.value.network, node, vault, records: history.records, publicKeys };
  const nodes = await surveyNodes(shell, loaded, chain, genesis, flags.survivor);
  const copies = await surveyCopies(shell, loaded, chain, flags.compare);
  const survivors = [...nodes.survivors, ...copies.survivors];
  const method = genesis === undefined ? undefined : chooseImportMethod(client, genesis);
  const changed = await writeImportGenesis(
    method,
    resolveUserPath(shell.cwd, `${file.replace(/\.json$/, '')}-genesis.json`),
  );
  const hasTessera = (await hasPayloadSets(vault, node)) || findChainConfig(loaded, chain)?.components !== undefined;
  const needsTessera = hasTessera && readTesseraLink(client, args, {}) === 'unset';
  const datadir = flags.datadir ?? 'DATADIR';
  const given = flags.publicKey === undefined ? {} : { publicKey: flags.publicKey };
  const unknown = settings.genesis === undefined ? ['--genesis', 'GENESIS'] : [];
  const apply = ownCommand(
    shell,
    ['restore', 'apply', quoteShellPath(file), '--to', quoteShellPath(datadir), ...unknown],
    given,
  );
  const described = describeHistory(history, vault, shell.clock.now());
  const importGenesis = changed ?? settings.genesis;
  const networkGenesis = changed === undefined ? undefined : settings.genesis;
  const places = { binary, datadir, genesis: importGenesis ?? 'GENESIS', args };
  const manual = {
    client,
    needsTessera,
    places,
    networkGenesis,
    work: `${datadir}-work`,
    getObjectLocation: placesIn(vault.url),
  };
  const gethsHazard = client === 'geth' ? await hazardOfGeth(binary, genesis, shell.env) : undefined;
  const plan: ChainRestorePlan = {
    ...described,
    ...(set?.isEarlierBranch === true && { earlierBranch: true }),
    client,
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
      ...(gethsHazard === undefined ? [] : [gethsHazard]),
      ...CLIENT_COMMANDS[client].hazards,
      ...(client === 'quorum' ? describeMethod(method) : []),
      ...(hasTessera ? [payloadsFirst(toPayloadNodeName(node))] : []),
    ],
    notInFiles: [...CLIENT_COMMANDS[client].notInFiles],
    after: [...CLIENT_COMMANDS[client].after],
    survivors,
    conflicts: [...nodes.conflicts, ...copies.conflicts],
    start: listStartSteps({ client, needsTessera, places, genesis, head: described.head.number, survivors }),
  };
  await writePlan(resolveUserPath(shell.cwd, file), plan);
  const told = { plan, file, apply, ...(changed !== undefined && { genesis: changed }), now: shell.clock.now() };
  return { exit: 0, code: 'PLANNED', data: chainPlanNouns(told), text: chainPlanText(told) };
}

/** `--lost CHAIN` means `--node CHAIN`: every plan of a chain has the steps for a lost network. */
export async function resolveLostChain<T extends VaultFlag & { readonly lost?: readonly string[] }>(
  shell: CliContext,
  flags: T,
): Promise<T | Omit<T, 'lost'>> {
  const { lost = [], ...rest } = flags;
  const [node, another] = lost;
  if (node === undefined || another !== undefined) return flags;
  const configured = (await loadedIfThere(shell))?.config.nodes.filter(isChainNode).map(({ name }) => name) ?? [];
  const stored = flags.vault === undefined ? [] : await listVaultNodes(await vaultMeant(shell, flags), 'chain');
  return [...configured, ...stored].includes(node) ? { ...rest, node } : flags;
}

/** Only GoQuorum's steps depend on the genesis, so other clients' plans do without one that cannot be read. */
async function readGenesisIfUsable({ client, genesis }: ClientSettings): Promise<unknown> {
  if (genesis === undefined) return undefined;
  return client === 'quorum' ? await readGenesis(genesis) : await readGenesis(genesis).catch(unlessAbsent);
}

/** Resolves to `file` if the import needs a changed genesis. */
async function writeImportGenesis(method: ImportMethod | undefined, file: string): Promise<string | undefined> {
  if (method?.kind !== 'offline' || method.genesis === undefined) return undefined;
  await writeNewFile(file, `${JSON.stringify(method.genesis, undefined, 2)}\n`);
  return file;
}

/** GoQuorum's hazards that depend on the genesis. */
function describeMethod(method: ImportMethod | undefined): string[] {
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

/** Asks the program for its version, if it matters for this genesis. */
async function hazardOfGeth(named: string, read: unknown, env: CliContext['env']): Promise<string | undefined> {
  const binary = needsOldGeth(read) ? await findClient(named, env).catch(unlessAbsent) : undefined;
  return describeGethIncompatibility(
    read,
    binary === undefined ? undefined : { binary, version: await gethVersion(binary, env) },
  );
}

/** Undefined if client or genesis is missing: a plan does not need them. */
function unlessAbsent(error: unknown): undefined {
  if (!(error instanceof ClientMissing || error instanceof ClientFailed)) throw error;
}

/** The part of a plan that comes from the vault. */
function describeHistory({ head, records, doubts }: SoundHistory, vault: Vault, now: Date) {
  const { network, node, protocol, seq, slot, sealedAt } = head.value;
  const end = getEndBlock(records.at(-1));
  if (end === null) throw new TypeError('a sound history has a record');
  return {
    format: 'ledgerhold/chain-restore-plan/1' as const,
    createdAt: Instant.parse(now.toISOString()),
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
    files: records.map(plannedFile),
  };
}

const EARLIER_BRANCH =
  'The chain has left this branch. Keep the restored node without peers, unless the members have agreed to go back to it: docs/runbooks/blocks-replaced.md.';

const payloadsFirst = (name: string): string =>
  `The private payloads are in the sets of ${name}: restore them first (\`ledgerhold restore plan --node ${name}\`). Then put Tessera’s keys in place, start it, and set PRIVATE_CONFIG to its socket before the import.`;

const plannedFile = ({ node, file, start, end }: ChainRecord): PlannedChainFile => ({
  key: getChainFileKey(node, file.name),
  file,
  start: start.number,
  end: end.number,
});

const placesIn = (url: string) => (key: string) =>
  url.startsWith('file:') ? join(fileURLToPath(url), key) : `${url.replace(/\?.*$/, '').replace(/\/$/, '')}/${key}`;
