import { markMemberAsLeft } from '#features/members/update.ts';
import { INTERVAL } from './config.ts';
import { backUp, catchUp, registerMember, restoreNode, runCheckedCommand, tryKey } from './operator.ts';
import { CHAIN, DAY, HOUR, MINUTE, type Simulation } from './simulation.ts';
import type { Store } from './store.ts';

/** A random event in a scenario. Returns false if it cannot happen now. */
type Event = (sim: Simulation) => Promise<unknown> | boolean | undefined;

const formatDuration = (ms: number): string =>
  Math.abs(ms) < DAY ? `${Math.round(ms / MINUTE)} min` : `${Math.round(ms / DAY)} days`;

export const chooseKillPoint = ({ random }: Simulation): number => random.below(random.one([8, 16, 40]));

export const addMember = (sim: Simulation): Promise<void> => registerMember(sim, `bank-${sim.members.size + 1}`);

const chooseMember = ({ members, random }: Simulation) =>
  random.one([...members].filter(([, { hasLeft }]) => !hasLeft)) ?? [];

function deleteFile(sim: Simulation, store: Store): boolean {
  const { random } = sim;
  const backups = sim.listBackups(store, random.one(sim.setup.nodes));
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
  if (entry === undefined || entry.corruptedAt !== undefined || entry.isArchived) return false;
  store.delete(key);
  sim.deleted.push({ store, key, entry });
  sim.log(`${store.url}/${key} is deleted`);
  return true;
}

/** A data file without a fault, more often of the newest backup. */
function chooseFile(sim: Simulation, store: Store) {
  const { random } = sim;
  const backups = sim.listBackups(store, random.one(sim.setup.nodes));
  const key = random.one((random.chance(0.7) ? backups.at(-1) : random.one(backups))?.files ?? []) ?? '';
  const entry = store.get(key);
  return entry === undefined || entry.corruptedAt !== undefined || entry.isArchived ? undefined : { key, entry };
}

function flipBit(sim: Simulation): boolean {
  const store = sim.setup.hasSecondVault && sim.random.chance(0.3) ? sim.second : sim.vault;
  const { key = '', entry } = chooseFile(sim, store) ?? {};
  if (entry === undefined) return false;
  const bytes = entry.bytes.map((byte, at) => (at === entry.bytes.length - 1 ? byte ^ 1 : byte));
  store.replace(key, { ...entry, bytes, corruptedAt: sim.latestClockTime });
  sim.deleted.push({ store, key, entry });
  sim.log(`a bit of ${store.url}/${key} flips`);
  // Most scenarios end before a file is due to be read back.
  if (sim.random.chance(0.4)) sim.advanceTime(31 * DAY);
  return true;
}

export const EVENTS: Readonly<Record<string, Event>> = {
  'the machine is off': (sim) => {
    const ms = sim.random.one([2 * INTERVAL, 3 * DAY, 40 * DAY, 400 * DAY, 900 * DAY]);
    sim.log(`the machine is off for ${formatDuration(ms)}`);
    sim.advanceTime(ms);
    return true;
  },
  'the clock steps': (sim) => {
    const { random } = sim;
    const step = random.one([-1, 1]) * random.one([10 * MINUTE, 2 * HOUR, 7 * HOUR, 3 * DAY, 400 * DAY]);
    sim.setClock(sim.clockOffset !== 0 && random.chance(0.7) ? 0 : step);
    sim.log(`the clock is now ${formatDuration(sim.clockOffset)} ahead`);
    return true;
  },
  'the vault is older': (sim) => {
    const at = sim.random.below(sim.images.length - 1);
    const image = sim.images[at];
    if (image === undefined || sim.images.length < 2) return false;
    sim.vault.restoreImage(image.entries);
    sim.rollbackHolds.clear();
    sim.servedAt = undefined;
    // From docs/one-machine/watch.md: the results of later tests are lost with the vault.
    for (const capture of sim.testable) if (capture.trueTime > image.trueTime) sim.testable.delete(capture);
    sim.deleted = [...sim.deleted.filter(({ store }) => store !== sim.vault), ...image.deleted];
    sim.log(`the vault comes back as it was after serve no. ${at + 1}`);
    return true;
  },
  'a node goes back': (sim) => {
    const node = sim.random.one(sim.databaseNodes);
    const events = sim.getEvents(node);
    if (events.length < 2 || sim.rolledBack.has(node)) return false;
    sim.rolledBack.set(node, events);
    sim.databases.set(node, events.slice(0, 1 + sim.random.below(events.length - 1)));
    sim.log(`${node} goes back by ${events.length - sim.getEvents(node).length} events`);
    return true;
  },
  'a node freezes or thaws': (sim) => {
    const node = sim.random.one(sim.setup.nodes);
    if (!sim.frozen.delete(node)) sim.frozen.add(node);
    sim.log(`${node} ${sim.frozen.has(node) ? 'freezes' : 'thaws'}`);
    return true;
  },
  'a snapshot is deleted': (sim) => {
    const ids = [...sim.snapshots.keys()];
    const id = sim.random.chance(0.6) ? ids.at(-1) : sim.random.one(ids);
    if (id !== undefined) sim.log(`the snapshot ${id} is deleted`);
    return sim.snapshots.delete(id ?? '');
  },
  'a file is deleted': (sim) => deleteFile(sim, sim.vault),
  'a file of the second vault is deleted': (sim) => deleteFile(sim, sim.second),
  'a bit flips': flipBit,
  'a file is archived': (sim) => {
    const { key = '', entry } = chooseFile(sim, sim.vault) ?? {};
    if (entry === undefined) return false;
    sim.vault.replace(key, { ...entry, isArchived: true });
    sim.log(`${key} goes into an archive class`);
    return true;
  },
  'the recipient changes': (sim) => {
    if (!sim.setup.isEncrypted) return false;
    sim.configKey = sim.makeKey();
    sim.log('the config gets a recipient whose key nobody keeps');
    return true;
  },
  'the key is lost': (sim) => {
    if (!sim.setup.isEncrypted || sim.operatorKey === undefined) return false;
    sim.lostKeys.set(sim.operatorKey, sim.latestClockTime);
    sim.operatorKey = undefined;
    sim.log('the operator loses the key');
    return true;
  },
  'the key is tried': (sim) => sim.setup.isEncrypted && tryKey(sim, sim.random.one(sim.databaseNodes)),
  'the dumps stop loading': (sim) => {
    if (!sim.setup.hasRestoreTests || sim.dumpsBrokenAt !== undefined) return false;
    sim.dumpsBrokenAt = sim.latestClockTime;
    sim.log('new dumps do not load');
    if (sim.random.chance(0.5)) sim.advanceTime(DAY);
    return true;
  },
  'a source stands still': (sim) => {
    const node = sim.random.one(sim.databaseNodes);
    if (node === undefined) return false;
    sim.idle.add(node);
    sim.log(`${node} gets no new events, and 3 days pass`);
    sim.advanceTime(3 * DAY);
    return true;
  },
  'the scheduler is dead': async (sim) => {
    sim.log('serve is dead for 3 days, and the operator backs up by hand');
    sim.advanceTime(3 * DAY);
    for (const node of sim.setup.nodes) await backUp(sim, node);
  },
  'a node is restored': (sim) => sim.databaseNodes.length > 0 && restoreNode(sim, sim.random.one(sim.databaseNodes)),
  'a manual backup': (sim) =>
    backUp(sim, sim.random.one(sim.setup.nodes), sim.random.chance(0.5) ? chooseKillPoint(sim) : undefined),
  'a catch-up is killed': (sim) =>
    [sim.second, ...[...sim.members.values()].map(({ store }) => store)].some((copy) =>
      sim.setup.nodes.some((node) => sim.isAhead(copy, node)),
    ) && catchUp(sim, {}, chooseKillPoint(sim)),
  'a member joins': (sim) => sim.setup.nodes.includes(CHAIN) && sim.members.size < 2 && addMember(sim),
  'a member is away or back': (sim) => {
    const [name, member] = chooseMember(sim);
    if (member === undefined) return false;
    member.isAway = !member.isAway;
    sim.log(`${name} is ${member.isAway ? 'away' : 'back'}`);
    return true;
  },
  'a member leaves': (sim) => {
    const [name, member] = chooseMember(sim);
    if (member === undefined) return false;
    member.hasLeft = true;
    return runCheckedCommand(sim, `members remove ${name}`, (ctx) => markMemberAsLeft(ctx, { member: name }));
  },
};
