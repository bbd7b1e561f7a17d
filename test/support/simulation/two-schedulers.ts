/**
 * Two schedulers with different policies and the same signing key share a vault, while an operator changes either
 * policy, retires nodes, and moves them. Two machines also share the second vault, and have the same host name.
 */

import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { buildExecutionArn } from '#core/aws/executions.ts';
import { DAY_MS } from '#core/time/day.ts';
import { applyNodeRetention } from '#features/prune/retention.ts';
import { syncSecondVault } from '#features/serve/jobs/sync-second-vault.ts';
import { rememberNewestBackups } from '#features/shared/inventory/known-backups.ts';
import { run as listNodes } from '#lambdas/list-nodes/run.ts';
import { selectRetainPolicy } from '#lambdas/retain-node/contract.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { createFolderJanitor } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { backUpParticipant, type RetentionSite } from '../retention/site.ts';
import { keys } from '../retention/use-site.ts';
import { createRandom, type Outcome } from './operator-changes.ts';

const STACK = { account: '111111111111', region: 'eu-central-1' };
const DAYS = 9;
const VAULTS = ['vault', 'second'] as const;

interface Scheduler {
  readonly name: string;
  readonly site: RetentionSite;
  readonly isStack: boolean;
  /** `keepLast`, by the folder of each vault that it prunes. */
  keeps: { readonly vault: number; readonly second?: number };
  /** By name: whether the node is enabled. */
  readonly nodes: Map<string, boolean>;
}

interface Node {
  readonly name: string;
  /** The scheduler that backs it up, or has retired it. */
  owner: Scheduler;
  readonly dumps: string[];
}

type Pick = <T>(choices: readonly T[]) => T;

function choosePolicy({ isStack }: { readonly isStack: boolean }, keepLast: number): Scheduler['keeps'] {
  return isStack ? { vault: keepLast } : { vault: keepLast, second: keepLast + 1 };
}

/** An operator either disables a node, or removes it from the config. */
function unschedule({ name, owner }: Node, isRemoved: boolean): void {
  if (isRemoved) owner.nodes.delete(name);
  else owner.nodes.set(name, false);
}

function move(node: Node, to: Scheduler, isRemoved: boolean): string {
  unschedule(node, isRemoved);
  node.owner = to;
  to.nodes.set(node.name, true);
  return `${node.name} moves to ${to.name}`;
}

function playEvent(schedulers: readonly Scheduler[], movable: readonly Node[], pick: Pick): string {
  const scheduler = pick(schedulers);
  const node = pick(movable);
  const event = pick(['policy', 'policy', 'move', 'retirement']);
  if (event === 'move') return move(node, scheduler, pick([true, false]));

  if (event === 'retirement') {
    unschedule(node, pick([true, false]));
    return `${node.name} is retired`;
  }

  scheduler.keeps = choosePolicy(scheduler, pick([1, 2, 3, 5]));
  return `${scheduler.name} keeps ${JSON.stringify(scheduler.keeps)}`;
}

function writeConfig({ site, keeps, nodes }: Scheduler, home: RetentionSite): void {
  const locate = (folder: string) => relative(site.resolve('.'), home.resolve(folder));
  const second =
    keeps.second === undefined ? undefined : { folder: locate('second'), retention: `keepLast: ${keeps.second}` };

  const retention = `keepLast: ${keeps.vault}`;
  site.configure({ folder: locate('vault'), retention, second, nodes: Object.fromEntries(nodes) });
}

async function backUp({ name, owner, dumps }: Node): Promise<void> {
  const ctx = await owner.site.load();
  const seq = dumps.length + 1;
  const holder = owner.isStack ? buildExecutionArn(STACK, 'backup', `${name}-${seq}`) : `host/-/-/1/-/${seq}`;

  dumps.push(await backUpParticipant(ctx.vault, keys, ctx.clock.now(), seq, { name, holder }));
  if (!owner.isStack) await rememberNewestBackups(ctx, [{ name, kind: 'sets' }]);
}

/** The stack's hourly workflow, or what `serve` does after its backups, with the weekly pass over all copies. */
async function runPass({ site, isStack, keeps }: Scheduler, home: RetentionSite): Promise<void> {
  const ctx = await site.load();
  const { config, vault, clock, signal } = ctx;

  if (!isStack) {
    for (const { name } of config.nodes.filter(({ enabled }) => enabled)) await applyNodeRetention(ctx, name, signal);
    const { failures } = await syncSecondVault(ctx, signal, { appliesRetention: true });
    if (failures.size > 0) throw new AggregateError(failures.values());
    return;
  }

  const ports = {
    vault,
    clock,
    network: config.network,
    stack: STACK,
    signer: keys.signer,
    janitor: createFolderJanitor(home.resolve('vault')),
    snapshots: { list: async () => [], remove: async () => 'removed' as const },
    policy: { ...selectRetainPolicy(config), keep: { keepLast: keeps.vault }, timeZone: 'UTC' },
    lookupProtocol: getProtocol,
  };
  for (const node of (await listNodes({}, ports)).nodes) await retainNode({ node }, ports);
}

/** Knows only this: a scheduler deletes nothing of another's node, and of its own exactly what its config does not keep. */
async function findViolation(scheduler: Scheduler, nodes: readonly Node[], home: RetentionSite) {
  const listStored = ({ dumps }: Node, folder: string): number[] =>
    dumps.flatMap((key, index) => (existsSync(home.resolve(`${folder}/${key}`)) ? index + 1 : []));
  const places = nodes.flatMap((node) => VAULTS.map((folder) => ({ node, folder, before: listStored(node, folder) })));

  await runPass(scheduler, home);

  for (const { node, folder, before } of places) {
    const isEnabled = scheduler.nodes.get(node.name);
    // A machine deletes nothing of a retired node from the first vault, and its copies only while it is in the config.
    const isPruned = scheduler.isStack || (folder === 'vault' ? isEnabled === true : isEnabled !== undefined);
    const keepLast = node.owner === scheduler && isPruned ? scheduler.keeps[folder] : undefined;

    const after = listStored(node, folder);
    const wanted = before.filter(
      (seq) => keepLast === undefined || after.filter((each) => each > seq).length < keepLast,
    );
    const lost = wanted.find((seq) => !after.includes(seq));
    if (lost !== undefined)
      return `${scheduler.name} has deleted ${node.name}/${lost} from ${folder}, which ${node.owner.name} keeps`;

    const inFirst = folder === 'second' ? listStored(node, 'vault') : [];
    const extra = after.slice(0, -(keepLast ?? Infinity)).find((seq) => !inFirst.includes(seq));
    if (extra !== undefined) return `${scheduler.name} has left its own ${node.name}/${extra} in ${folder}`;
  }
  return undefined;
}

export async function playTwoSchedulers(
  [home, otherSite]: readonly [RetentionSite, RetentionSite],
  other: 'a stack' | 'another machine',
  seed: number,
): Promise<Outcome> {
  const random = createRandom(seed);
  const pick: Pick = (choices) => choices[random(choices.length)] as (typeof choices)[number];
  const createScheduler = (name: string, site: RetentionSite, keepLast: number): Scheduler => {
    const isStack = name === 'a stack';
    return { name, site, isStack, keeps: choosePolicy({ isStack }, keepLast), nodes: new Map() };
  };
  const createNode = (name: string, owner: Scheduler): Node => {
    owner.nodes.set(name, true);
    return { name, owner, dumps: [] };
  };

  const long = createScheduler('the machine', home, 3);
  const short = createScheduler(other, otherSite, 1);
  const schedulers = [long, short];
  const moved = createNode('branch', short);
  const movable = [moved, createNode('shop', pick(schedulers))];
  // A config needs an enabled node.
  const nodes = [...movable, createNode('bank', long), createNode('depot', short)];
  const log: string[] = [];

  for (let day = 0; day < DAYS; day += 1) {
    if (day === 1) log.push(move(moved, long, false));
    if (day > 3) log.push(playEvent(schedulers, movable, pick));

    for (const scheduler of schedulers) {
      writeConfig(scheduler, home);
      await scheduler.site.setTime(new Date(Date.UTC(2026, 11, 1) + day * DAY_MS));
    }
    for (const node of nodes.filter(({ name, owner }) => owner.nodes.get(name) === true)) await backUp(node);

    for (const scheduler of pick([schedulers, schedulers.toReversed()])) {
      const violation = await findViolation(scheduler, nodes, home);
      if (violation !== undefined) return { violation: `day ${day}: ${violation}`, log };
    }
  }
  return { violation: undefined, log };
}
