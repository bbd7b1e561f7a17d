import { markMemberAsLeft } from '../../../src/features/members/update.ts';
import { INTERVAL } from './config.ts';
import { backUp, catchUp, registerMember, restoreNode, runWatched, tryKey } from './person.ts';
import type { Store } from './store.ts';
import { CHAIN, DAY, HOUR, MINUTE, type World } from './world.ts';

/** A random event in a scenario. Returns false if it cannot happen now. */
type Event = (world: World) => Promise<unknown> | boolean | undefined;

const formatDuration = (ms: number): string =>
  Math.abs(ms) < DAY ? `${Math.round(ms / MINUTE)} min` : `${Math.round(ms / DAY)} days`;

export const chooseKillPoint = ({ random }: World): number => random.below(random.one([8, 16, 40]));

export const addMember = (world: World): Promise<void> => registerMember(world, `bank-${world.members.size + 1}`);

const chooseMember = ({ members, random }: World) =>
  random.one([...members].filter(([, { hasLeft }]) => !hasLeft)) ?? [];

function deleteFile(world: World, store: Store): boolean {
  const { random } = world;
  const backups = world.listBackups(store, random.one(world.setup.nodes));
  const backup = random.chance(0.5) ? backups.at(-1) : random.one(backups);
  if (backup === undefined) return false;
  const file = backup.files.at(-1) ?? '';
  const documents =
    backup.node === CHAIN
      ? [`${file.replace(/[^/]+$/, 'records/$&')}.json`, random.one(store.listKeys(`chain/${CHAIN}/runs/`))]
      : store.listKeys(file.replace(/[^/]+$/, '')).filter((key) => key.endsWith('.json'));
  const key = random.chance(0.6)
    ? file
    : random.one([...documents, ...store.listKeys(backup.key.replace('.json', '-'))]);
  const entry = store.get(key);
  if (entry === undefined || entry.rottenAt !== undefined || entry.isArchived) return false;
  store.delete(key);
  world.deleted.push({ store, key, entry });
  world.tell(`${store.url}/${key} is deleted`);
  return true;
}

/** A data file without a fault, more often of the newest backup. */
function chooseFile(world: World, store: Store) {
  const { random } = world;
  const backups = world.listBackups(store, random.one(world.setup.nodes));
  const key = random.one((random.chance(0.7) ? backups.at(-1) : random.one(backups))?.files ?? []) ?? '';
  const entry = store.get(key);
  return entry === undefined || entry.rottenAt !== undefined || entry.isArchived ? undefined : { key, entry };
}

function flipBit(world: World): boolean {
  const store = world.setup.hasSecondVault && world.random.chance(0.3) ? world.second : world.vault;
  const { key = '', entry } = chooseFile(world, store) ?? {};
  if (entry === undefined) return false;
  const bytes = entry.bytes.map((byte, at) => (at === entry.bytes.length - 1 ? byte ^ 1 : byte));
  store.replace(key, { ...entry, bytes, rottenAt: world.latestClockTime });
  world.deleted.push({ store, key, entry });
  world.tell(`a bit of ${store.url}/${key} flips`);
  // Most scenarios end before a file is due to be read back.
  if (world.random.chance(0.4)) world.pass(31 * DAY);
  return true;
}

export const EVENTS: Readonly<Record<string, Event>> = {
  'the machine is off': (world) => {
    const ms = world.random.one([2 * INTERVAL, 3 * DAY, 40 * DAY, 400 * DAY, 900 * DAY]);
    world.tell(`the machine is off for ${formatDuration(ms)}`);
    world.pass(ms);
    return true;
  },
  'the clock steps': (world) => {
    const { random } = world;
    const step = random.one([-1, 1]) * random.one([10 * MINUTE, 2 * HOUR, 7 * HOUR, 3 * DAY, 400 * DAY]);
    world.setClock(world.clockOffset !== 0 && random.chance(0.7) ? 0 : step);
    world.tell(`the clock is now ${formatDuration(world.clockOffset)} ahead`);
    return true;
  },
  'the vault is older': (world) => {
    const at = world.random.below(world.images.length - 1);
    const image = world.images[at];
    if (image === undefined || world.images.length < 2) return false;
    world.vault.restoreImage(image.entries);
    world.held.clear();
    world.servedAt = undefined;
    world.deleted = [...world.deleted.filter(({ store }) => store !== world.vault), ...image.deleted];
    world.tell(`the vault comes back as it was after serve no. ${at + 1}`);
    return true;
  },
  'a node goes back': (world) => {
    const node = world.random.one(world.setNodes);
    const events = world.getEvents(node);
    if (events.length < 2 || world.goneBack.has(node)) return false;
    world.goneBack.set(node, events);
    world.databases.set(node, events.slice(0, 1 + world.random.below(events.length - 1)));
    world.tell(`${node} goes back by ${events.length - world.getEvents(node).length} events`);
    return true;
  },
  'a node freezes or thaws': (world) => {
    const node = world.random.one(world.setup.nodes);
    if (!world.frozen.delete(node)) world.frozen.add(node);
    world.tell(`${node} ${world.frozen.has(node) ? 'freezes' : 'thaws'}`);
    return true;
  },
  'a snapshot is deleted': (world) => {
    const ids = [...world.snapshots.keys()];
    const id = world.random.chance(0.6) ? ids.at(-1) : world.random.one(ids);
    if (id !== undefined) world.tell(`the snapshot ${id} is deleted`);
    return world.snapshots.delete(id ?? '');
  },
  'a file is deleted': (world) => deleteFile(world, world.vault),
  'a file of the second vault is deleted': (world) => deleteFile(world, world.second),
  'a bit flips': flipBit,
  'a file is archived': (world) => {
    const { key = '', entry } = chooseFile(world, world.vault) ?? {};
    if (entry === undefined) return false;
    world.vault.replace(key, { ...entry, isArchived: true });
    world.tell(`${key} goes into an archive class`);
    return true;
  },
  'the recipient changes': (world) => {
    if (!world.setup.isEncrypted) return false;
    world.configKey = world.makeKey();
    world.tell('the config gets a recipient whose key nobody keeps');
    return true;
  },
  'the key is lost': (world) => {
    if (!world.setup.isEncrypted || world.operatorKey === undefined) return false;
    world.lostKeys.set(world.operatorKey, world.latestClockTime);
    world.operatorKey = undefined;
    world.tell('the operator loses the key');
    return true;
  },
  'the key is tried': (world) => world.setup.isEncrypted && tryKey(world, world.random.one(world.setNodes)),
  'the dumps stop loading': (world) => {
    if (!world.setup.hasRestoreTests || world.brokenAt !== undefined) return false;
    world.brokenAt = world.latestClockTime;
    world.tell('new dumps do not load');
    if (world.random.chance(0.5)) world.pass(DAY);
    return true;
  },
  'a source stands still': (world) => {
    const node = world.random.one(world.setNodes);
    if (node === undefined) return false;
    world.still.add(node);
    world.tell(`${node} gets no new events, and 3 days pass`);
    world.pass(3 * DAY);
    return true;
  },
  'the scheduler is dead': async (world) => {
    world.tell('serve is dead for 3 days, and a person backs up by hand');
    world.pass(3 * DAY);
    for (const node of world.setup.nodes) await backUp(world, node);
  },
  'a node is restored': (world) => world.setNodes.length > 0 && restoreNode(world, world.random.one(world.setNodes)),
  'a manual backup': (world) =>
    backUp(world, world.random.one(world.setup.nodes), world.random.chance(0.5) ? chooseKillPoint(world) : undefined),
  'a catch-up is killed': (world) =>
    [world.second, ...[...world.members.values()].map(({ store }) => store)].some((copy) =>
      world.setup.nodes.some((node) => world.isAhead(copy, node)),
    ) && catchUp(world, {}, chooseKillPoint(world)),
  'a member joins': (world) => world.setup.nodes.includes(CHAIN) && world.members.size < 2 && addMember(world),
  'a member is away or back': (world) => {
    const [name, member] = chooseMember(world);
    if (member === undefined) return false;
    member.isAway = !member.isAway;
    world.tell(`${name} is ${member.isAway ? 'away' : 'back'}`);
    return true;
  },
  'a member leaves': (world) => {
    const [name, member] = chooseMember(world);
    if (member === undefined) return false;
    member.hasLeft = true;
    return runWatched(world, `members remove ${name}`, (ctx) => markMemberAsLeft(ctx, { member: name }));
  },
};
