import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { getPayloadNodes } from '../../../config/payloads.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Vault } from '../../../core/vault.ts';
import { holding } from '../../../features/backup/holding.ts';
import { chainDrill } from '../../../features/restore/apply/chain/drill.ts';
import type { HistoryProof } from '../../../features/restore/apply/chain/sound-history.ts';
import { type DrillResult, drill, type WantedServer } from '../../../features/restore/apply/drill.ts';
import { nodesFor, refuseMixed, withOwnNode } from '../../../features/restore/plan/choose-set.ts';
import { drillIfDeployed } from '../../../features/restore/plan/drill-on-aws.ts';
import { type StartFlags, startOf, withStart } from '../../../features/restore/plan/start-order.ts';
import {
  BINARY_OPTION,
  CLIENT_OPTION,
  type ClientFlags,
  chainMeant,
  clientSettings,
  GENESIS_OPTION,
  genesisMeant,
} from '../../../features/restore/settings.ts';
import { type LoadedConfig, loadConfig, loadedIfThere, openSigner } from '../../../features/shared/config.ts';
import { resolveUserPath } from '../../../features/shared/paths.ts';
import {
  decryptionMeant,
  IDENTITY_OPTION,
  PUBLIC_KEY_OPTION,
  publicKeysMeant,
  type TrustFlags,
} from '../../../features/shared/trust.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { VAULT_OPTION, vaultMeant } from '../../../features/shared/vaults.ts';
import { PLAIN_DUMP } from '../../../io/postgres/dumps/pglite-dump.ts';
import {
  type IsolatedServer,
  startIsolatedPglite,
  startIsolatedPostgres,
} from '../../../io/postgres/servers/isolated.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import { findChainSet } from '../../../vault/chain/chain-set.ts';
import { getCanonicalRecords, readHistory } from '../../../vault/chain/history.ts';
import { findSet } from '../../../vault/manifests.ts';
import { recordDrill } from '../../../vault/sets/drills.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { type ExitCode, getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { drillNouns, drillText } from '../../render/restore/drill.ts';
import { drillProgress } from '../../render/restore/drill-progress.ts';

export interface DrillFlags extends TrustFlags, ClientFlags, StartFlags {
  readonly set?: string;
  readonly node?: string;
  readonly identity?: string;
  readonly dir?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  withStart(command)
    .option('--set <set>', 'node/number, a number, a slot, or latest (the default)')
    .option('--node <name>', 'where there are several')
    .option('--dir <folder>', 'for the restored data; default: the system’s folder for temporary files')
    .option(...IDENTITY_OPTION)
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .addOption(CLIENT_OPTION)
    .option(...GENESIS_OPTION)
    .option(...BINARY_OPTION)
    .action(act<DrillFlags>(drillVerb));
}

const EXIT: Readonly<Record<DrillResult['outcome'], ExitCode>> = { passed: 0, failed: 1, unknown: 3 };

export async function drillVerb(shell: CliContext, given: DrillFlags): Promise<CommandResult> {
  refuseMixed(given.node, given.set);
  const deployed = await drillIfDeployed(shell, given);
  if (deployed !== undefined) return deployed;
  const placed = given.dir === undefined ? given : { ...given, dir: await folderThere(shell.cwd, given.dir) };
  const vault = await vaultMeant(shell, placed);
  const flags = await withOwnNode(shell, placed, await nodesFor(vault, placed.set));
  const publicKeys = await publicKeysMeant(shell, flags);
  const chainSet = flags.set === undefined ? undefined : await findChainSet(vault, flags.set, flags.node);
  const chain = flags.set === undefined ? await chainMeant(vault, flags.node) : chainSet?.node;
  if (chain !== undefined && flags.start !== undefined) {
    throw new UsageError(`${chain} is a chain, whose drill starts its client anyway`, 'Leave out --start.');
  }
  const proof = { vault, publicKeys, signal: shell.signal };
  const result = await (chain === undefined
    ? drillSet(shell, flags, proof)
    : drillChain(shell, flags, proof, chain, chainSet?.seq));
  const { record, exit, unrecorded } = await recorded(shell, vault, flags, result);
  return {
    exit: pickWorstExitCode([EXIT[result.outcome], exit]),
    code: `DRILL_${result.outcome.toUpperCase()}`,
    data: { ...drillNouns(result, record), ...(record === null && { unrecorded }) },
    text: drillText(result, record ?? { unrecorded }),
  };
}

async function folderThere(cwd: string, dir: string): Promise<string> {
  const path = resolveUserPath(cwd, dir);
  const found = await stat(path).catch(() => undefined);
  if (found?.isDirectory() === true) return path;
  throw new UsageError(`${path} is not a readable folder`, 'Create it, or name another one with --dir.');
}

type Proof = HistoryProof & { readonly signal: AbortSignal };

async function drillSet(shell: CliContext, flags: DrillFlags, proof: Proof): Promise<DrillResult> {
  const { vault } = proof;
  const decrypt = await decryptionMeant(shell, flags.identity);
  const start = await startOf(shell, flags);
  const { node, seq } = (await findSet(vault, flags.set ?? 'latest', flags.node)).manifest.value;
  if (start !== undefined) {
    shell.warn(`--start starts software with the identity of ${node}: it must not reach the live network`);
  }
  const work = () =>
    drill(node, seq, {
      ...proof,
      protocolNamed: getProtocol,
      environment: shell.env,
      clock: shell.clock,
      ...drillProgress(shell),
      ...(start && { start }),
      startServer: (wanted) => startServer(shell, flags, node, wanted),
      elapsed: () => performance.now(),
      ...(decrypt === undefined ? {} : { decrypt }),
    });
  // With `--vault` nothing is written.
  return flags.vault === undefined ? holding(shell, vault, { node, seq }, 'drill', work) : work();
}

/** Needs no hold, because retention never removes chains. */
async function drillChain(
  shell: CliContext,
  flags: DrillFlags,
  proof: Proof,
  node: string,
  seq: number | undefined,
): Promise<DrillResult> {
  const loaded = flags.vault === undefined ? await loadConfig(shell) : await loadedIfThere(shell);
  const newest = async () => getCanonicalRecords(await readHistory(proof.vault, node)).at(-1);
  const { client, ...settings } = await clientSettings(flags, shell.cwd, loaded, node, newest);
  return chainDrill(node, {
    ...proof,
    client,
    places: { ...settings, genesis: genesisMeant(settings) },
    environment: loaded === undefined ? shell.env : omitSecretVariables(shell.env, loaded.config),
    clock: shell.clock,
    elapsed: () => performance.now(),
    onStep: drillProgress(shell).onStep,
    ...(flags.dir !== undefined && { dir: flags.dir }),
    ...(seq !== undefined && { seq }),
  });
}

/** The key of a drill's record, or null and the reason why there is none. */
interface Recorded {
  readonly record: string | null;
  readonly exit: ExitCode;
  readonly unrecorded: string;
}

/**
 * Writes a signed record, but not with `--vault`: then there may be no signing key. A failure must not lose the result
 * of the drill.
 */
async function recorded(shell: CliContext, vault: Vault, flags: DrillFlags, result: DrillResult): Promise<Recorded> {
  if (flags.vault !== undefined) return { record: null, exit: 0, unrecorded: 'only the config’s key can sign it' };
  try {
    const record = await recordDrill(vault, await openSigner(await loadConfig(shell)), result);
    return { record, exit: 0, unrecorded: '' };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { record: null, exit: getExitCode(error), unrecorded: `${error.name}: ${error.message}. ${error.remedy}` };
  }
}

/** Plain dumps come from PGlite, which may be newer than the installed PostgreSQL. */
async function startServer(
  shell: CliContext,
  { dir, vault }: DrillFlags,
  node: string,
  { component, content, major }: WantedServer,
): Promise<IsolatedServer> {
  if (content === PLAIN_DUMP) return startIsolatedPglite();
  const tools = vault === undefined ? toolsNamed(await loadConfig(shell), node, component) : undefined;
  return startIsolatedPostgres({
    environment: shell.env,
    signal: shell.signal,
    ...(major !== undefined && { major }),
    ...(tools !== undefined && { tools }),
    ...(dir !== undefined && { dir }),
  });
}

/** The config's `tools` for a component. Undefined if the config no longer has the node. */
function toolsNamed({ config, path }: LoadedConfig, node: string, component: string): string | undefined {
  const found = [...config.nodes, ...getPayloadNodes(config)].find(({ name }) => name === node);
  const parts = found !== undefined && 'components' in found ? found.components : undefined;
  const tools = Object.entries(parts ?? {}).find(([name]) => name === component)?.[1]?.postgres?.tools;
  return tools === undefined ? undefined : path(tools);
}
