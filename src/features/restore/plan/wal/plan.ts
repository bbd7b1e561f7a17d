import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { CliContext, CommandResult } from '../../../../cli/command.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import { Instant, NetworkName } from '../../../../core/names.ts';
import type { PlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import { expandToSharedServers } from '../../../../core/restore/logged-servers.ts';
import { includeReaders, listAffectedParts, NetworkPlan } from '../../../../core/restore/network-plan.ts';
import { formatIsoSeconds, groupPointsByServer, type Point } from '../../../../core/restore/points.ts';
import { buildAllServerSteps, describeServerDataLoss } from '../../../../core/restore/server-steps.ts';
import { quoteShellPath } from '../../../../core/shell-quote.ts';
import type { Vault } from '../../../../core/vault.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import { standingOf } from '../../../backup/standing.ts';
import { type LoadedConfig, loadConfig } from '../../../shared/config.ts';
import { writeNewFile } from '../../../shared/new-file.ts';
import { ownCommand } from '../../../shared/own-command.ts';
import { resolveUserPath } from '../../../shared/paths.ts';
import { publicKeysMeant } from '../../../shared/trust.ts';
import { UsageError } from '../../../shared/usage-error.ts';
import { openVault } from '../../../shared/vaults.ts';
import { type LostPlanFlags, restoreLostPlan } from '../../lost-plan.ts';
import { listWaits } from '../failover/duties.ts';
import { readOutsideMembers } from '../network/members.ts';
import { compareWithVault } from '../network/vault-nodes.ts';
import { misfitsOf } from '../other-nodes.ts';
import { type ConfiguredPart, configuredParts, lawsOf, partsNamed } from '../parts.ts';
import { pointsMeant, serversIn } from '../points.ts';
import { joinedSteps, type NodeSteps, stepsOfNode } from '../steps-around.ts';
import { serversRunbook, serversText } from './text.ts';

export interface ServersPlanFlags extends LostPlanFlags {
  readonly node?: string;
}

/**
 * Plans the restore of PostgreSQL servers by the logs that pgBackRest has archived, for what is lost and all that reads from
 * it. Undefined if the config names no such archive for any of these databases.
 */
export async function planServers(shell: CliContext, flags: ServersPlanFlags): Promise<CommandResult | undefined> {
  const loaded = await loadConfig(shell);
  const all = configuredParts(loaded);
  const archived = serversIn(all);
  const lost = archived.size === 0 ? undefined : lostParts(all, flags);
  if (lost === undefined) return undefined;
  const laws = lawsOf(all);
  const moving = expandToSharedServers(lost, archived, (ids) => includeReaders(all, laws, ids));
  if (![...moving].some((id) => archived.has(id))) return undefined;
  const parts = all.filter(({ id }) => moving.has(id));
  const others = parts.filter(({ id }) => !archived.has(id));
  const dumped = others.filter(({ id, config, component }) => lost.has(id) && config.components[component]?.postgres);
  if (flags.lost === undefined && dumped.length > 0) throw withoutArchive(dumped.map(({ id }) => id));
  // Logs in RDS and sets count too.
  if (others.length > 0) return restoreLostPlan(shell, { ...withoutNode(flags), lost: [...lost] });
  refuseOthers(flags);
  const order = listAffectedParts(all, laws, moving).toReversed();
  const { points } = await pointsMeant(shell, loaded, flags, parts, laws);
  const servers = groupPointsByServer(points, order);
  const now = shell.clock.now();
  const folder = flags.out ?? `restore-${loaded.config.network}-${now.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
  const vault = await openVault(loaded.config.vault, loaded.path);
  const nodes = new Set(order.flatMap((id) => parts.find((part) => part.id === id)?.config ?? []));
  const around: NodeSteps[] = [];
  for (const node of nodes) around.push(await stepsOfNode(shell, loaded, vault, node));
  const planned = all.map((part) => ({ ...part, backTo: servers.find((server) => server.parts.includes(part.id)) }));
  const plan = NetworkPlan.parse({
    format: 'ledgerhold/network-restore-plan/1',
    createdAt: Instant.parse(now.toISOString()),
    vault: vault.url,
    network: NetworkName.parse(loaded.config.network),
    parts: all.map(({ id, node, component, role }) => {
      const at = servers.find((server) => server.parts.includes(id))?.at;
      const choice = at === undefined ? { kind: 'stay' } : { kind: 'time', at: formatIsoSeconds(at) };
      return { node, component, role, lost: lost.has(id), choice, rejected: [] };
    }),
    restores: [],
    stop: joinedSteps(around, 'stop'),
    outside: await readOutsideMembers(vault, planned, laws),
    servers: buildAllServerSteps(servers),
    start: joinedSteps(around, 'start'),
    check: ownCommand(shell, ['restore', 'check', quoteShellPath(join(folder, PLAN))]),
    waits: listWaits(parts),
    loses: servers.map(describeServerDataLoss),
    after: [],
    cautions: [
      ...(await compareWithOthers(shell, flags, loaded, vault, points)),
      ...(await findNewerSets(vault, parts, points, now)),
    ],
  });
  await write(resolveUserPath(shell.cwd, folder), plan);
  return { exit: 0, code: 'PLANNED', data: { folder, plan }, text: serversText(plan, folder) };
}

/** Holds the points against the sources that stay, and against the sets of nodes that only the vault knows. */
async function compareWithOthers(
  shell: CliContext,
  flags: ServersPlanFlags,
  loaded: LoadedConfig,
  vault: Vault,
  points: ReadonlyMap<string, Point>,
): Promise<NetworkPlan['cautions']> {
  const choices: PlannedChoices = new Map(
    [...points].map(([id, { at }]) => [id, { kind: 'time', at: formatIsoSeconds(at) }]),
  );
  try {
    const prove = {
      vault: withReadCache(vault),
      publicKeys: await publicKeysMeant(shell, flags),
      protocolNamed: getProtocol,
    };
    const options = { ...prove, signal: shell.signal, accept: [], now: shell.clock.now() };
    const misfits = await misfitsOf(shell, loaded, choices, prove);
    for (const { text } of misfits) shell.warn(text);
    return [
      ...misfits.map(({ text }) => ({ kind: 'node' as const, about: text.split(':')[0] ?? '', text })),
      ...(await compareWithVault(shell, flags, loaded, choices, options)),
    ];
  } catch (error) {
    // The archives need neither the vault's sets nor a key, and `restore check` compares the positions.
    if (!(error instanceof LedgerholdError)) throw error;
    shell.warn(`not compared with other nodes: ${error.message}`);
    return [];
  }
}

/** Sets that have what a gap in the log has cut off. */
async function findNewerSets(
  vault: Vault,
  parts: readonly ConfiguredPart[],
  points: ReadonlyMap<string, Point>,
  now: Date,
): Promise<NetworkPlan['cautions']> {
  const cautions: NetworkPlan['cautions'] = [];
  for (const { id, node, component } of parts) {
    const point = points.get(id);
    if (point?.server?.missing === undefined) continue;
    const captured = Date.parse((await standingOf(vault, node, now)).capturedAt[component] ?? '');
    if (!(captured > point.at)) continue;
    const text = `its newest set is newer, from ${formatIsoSeconds(captured)}: a plan without --at may lose less`;
    cautions.push({ kind: 'set', about: id, text });
  }
  return cautions;
}

/** As in the plan for a network that restores sets. */
const PLAN = 'network.json';

/** Undefined if neither the person nor the config says which node is meant. */
function lostParts(all: readonly ConfiguredPart[], { lost, node }: ServersPlanFlags): ReadonlySet<string> | undefined {
  const named = lost ?? (node === undefined ? [...new Set(all.map((part) => part.node))] : [node]);
  if (lost === undefined && named.length > 1) {
    throw new UsageError('the config has several nodes', `Name one with --node, or what is lost with --lost.`);
  }
  // A chain, for example, has no databases.
  return lost === undefined && !all.some((part) => named.includes(part.node)) ? undefined : partsNamed(all, named);
}

const withoutNode = ({ node: _, ...flags }: ServersPlanFlags): LostPlanFlags => flags;

/** Options of other plans. */
const OTHERS = ['set', 'to', 'only', 'vault', 'accept', 'full', 'withRepairs', 'client', 'datadir'];

function refuseOthers(flags: object): void {
  const given = Object.entries(flags).find(([name, value]) => OTHERS.includes(name) && value !== undefined);
  if (given === undefined) return;
  const option = given[0].replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  throw new UsageError(
    `--${option} does not go with --at, which restores by transaction logs`,
    'Leave one of them out.',
  );
}

const withoutArchive = (ids: readonly string[]): UsageError =>
  new UsageError(
    `${ids.join(', ')} must go back too, but the config names no pgBackRest archive`,
    'Write postgres.pgbackrest into the component. Or name the node with --lost: then this component comes from a set.',
  );

async function write(folder: string, plan: NetworkPlan): Promise<void> {
  await mkdir(folder, { mode: 0o700 }).catch((cause: NodeJS.ErrnoException) => {
    const why = cause.code === 'EEXIST' ? 'exists; it was left as it is' : 'cannot be created';
    throw new UsageError(`the folder ${folder} ${why}`, 'Name another one with --out.', { cause });
  });
  await writeNewFile(join(folder, PLAN), `${JSON.stringify(plan, undefined, 2)}\n`);
  await writeNewFile(join(folder, 'runbook.md'), `${serversRunbook(plan).join('\n')}\n`);
}
