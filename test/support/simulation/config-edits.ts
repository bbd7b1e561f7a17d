/**
 * Weeks of a validator's backups in two vaults, while an operator edits the config of the `serve` that keeps running.
 * The oracle judges each deletion at the moment when it happens.
 */

import { parseConfig } from '#config/parse.ts';
import { pruneBackups } from '#features/prune/prune.ts';
import { createReceivers } from '#features/serve/notifications/receivers.ts';
import type { ConfigSource } from '#features/shared/config.ts';
import { findWritingProcess } from '#io/system/open-writers.ts';
import { runCommand } from './commands.ts';
import { INTERVAL } from './config.ts';
import { replaceFunction } from './replace-function.ts';
import { type Failure, toFailure } from './scenario.ts';
import { type Backup, DAY, HOUR, toKey, VALIDATOR } from './simulation.ts';
import { createServe, Year } from './year.ts';
import { installYearPorts } from './year-ports.ts';

const KEEPS = 'every backup that the present config keeps is still there';
const WAITS = 'a shorter policy applies only a day after its notification';
const FOLLOWS = 'a valid config is taken up';
const REFUSES = 'backups go on without an unusable config, and status fails';

const ROLES = ['vault', 'second'] as const;
type Role = (typeof ROLES)[number];

/** What the operator means. The numbers are each vault's `keepLast`. */
interface Settings extends Record<Role, number> {
  readonly recipient: string;
}

const SECOND = 1000;

/** Enough for an edit to be taken up, and for a backup with its retention, copy and checks. */
const BUSY_MS = 150 * SECOND;

class Site {
  readonly year: Year;
  settings: Settings;
  text: string;
  /** False while the file is half saved, or cannot be taken up. */
  isUsable = true;
  /** The settings that `serve` has applied since its start or the last `prune`, and when each was replaced. */
  replaced: { readonly settings: Settings; readonly at: number }[] = [];
  readonly notifiedAt: number[] = [];
  /** Runs right after the next deletion. */
  afterDeletion: (() => void) | undefined;
  violation: [oracle: string, message: string] | undefined;
  readonly #document: object;
  readonly #source: ConfigSource;

  constructor(year: Year) {
    const { config: template } = year;
    if (template === undefined) throw new Error('a year has a config');

    this.year = year;
    this.#document = JSON.parse(template.configText);
    this.#source = {
      readText: async () => this.text,
      parse: (text) => ({ ...template, configText: text, config: parseConfig('', text), source: this.#source }),
    };
    this.settings = { vault: 4, second: 6, recipient: toKey(1) };
    this.text = this.format(this.settings);
    year.config = this.#source.parse(this.text);
  }

  /** One key on each line, and the policy last, so that the file is valid without it. */
  format({ vault, second, recipient }: Settings, more: object = {}): string {
    const { retention: _, ...keys } = {
      ...this.#document,
      secondVault: { folder: 'second', retention: { keepLast: second } },
      encryption: { recipients: [recipient] },
      retention: undefined,
      ...more,
    };
    const lines = Object.entries({ ...keys, retention: { keepLast: vault } });
    return lines.map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`).join('');
  }

  save(changes: Partial<Settings>): void {
    this.replaced.push({ settings: this.settings, at: this.year.trueTime });
    this.settings = { ...this.settings, ...changes };
    this.text = this.format(this.settings);
    this.isUsable = true;
    this.year.config = this.#source.parse(this.text);
    this.year.log(`    the config keeps ${this.settings.vault} and ${this.settings.second}`);
  }

  saveUnusable(text: string): void {
    this.text = text;
    this.isUsable = false;
  }

  listBackups = (): Backup[] => this.year.listBackups(this.year.vault, VALIDATOR);

  listStored = (role: Role): Backup[] => this.listBackups().filter((each) => this.year.hasFiles(this.year[role], each));
}

function judgeDeletion(site: Site, role: Role, backup: Backup): Site['violation'] {
  const { trueTime: now } = site.year;
  const rank = site.listBackups().length - backup.seq + 1;
  const isKeptBy = (settings: Settings) => rank <= Math.max(settings.vault, settings[role]);
  const what = `${backup.id} was deleted from the ${role}`;

  if (!site.isUsable) return [KEEPS, `${what} while the file was not the running config`];
  if (isKeptBy(site.settings)) return [KEEPS, what];

  const hasWaited = (at: number) => site.notifiedAt.some((time) => time >= at && time <= now - DAY);
  const isEarly = site.replaced.some(({ settings, at }) => isKeptBy(settings) && !hasWaited(at));
  return isEarly ? [WAITS, what] : undefined;
}

function watchDeletions(site: Site, role: Role): void {
  const store = site.year[role];
  const remove = store.delete.bind(store);

  store.delete = (key) => {
    // The first file decides: the others belong to a backup that has expired.
    const backup = site.listStored(role).find(({ files }) => files.includes(key));
    if (backup === undefined) return remove(key);

    site.year.log(`    ${backup.id} leaves the ${role}`);
    site.year.count('edits: deletions judged');
    site.violation ??= judgeDeletion(site, role, backup);
    site.afterDeletion?.();
    site.afterDeletion = undefined;
    return remove(key);
  };
}

const pickPolicies = ({ random }: Year): Partial<Settings> => ({
  vault: random.one([1, 2, 4, 7]),
  second: random.one([1, 3, 6, 9]),
});

const getNextSlot = ({ trueTime }: Year): number => trueTime - (trueTime % INTERVAL) + INTERVAL;

/** Lets time pass, and leaves out the quiet hours between the backups. */
async function live(year: Year, ms: number): Promise<void> {
  const end = year.trueTime + ms;

  while (year.trueTime < end) {
    await year.pass(Math.min(BUSY_MS, end - year.trueTime));
    const wakeAt = Math.min(getNextSlot(year), end) - 40 * SECOND;
    // A backup may just have begun.
    if (year.trueTime % INTERVAL > 100 * SECOND) year.machine.skip(Math.max(0, wakeAt - year.trueTime));
  }
}

/** Ends `ms` after the next backup has become due. */
const liveToNextSlot = (year: Year, ms: number): Promise<void> => live(year, getNextSlot(year) + ms - year.trueTime);

async function expectRefusal(site: Site, text: string): Promise<void> {
  const { year } = site;
  const before = site.listBackups().length;
  site.saveUnusable(text);
  await live(year, 13 * HOUR);

  if (site.listBackups().length < before + 2) year.fail(REFUSES, 'backups have stopped');
  const problems = await year.scheduler.listProblems();
  if (!problems.some(({ problem }) => problem === 'CONFIG_NOT_TAKEN_UP')) year.fail(REFUSES, 'status passes');
  site.save({});
}

/** Afterwards, both vaults have what the policy drops. */
async function fillAndShorten(site: Site): Promise<void> {
  site.save({ vault: 7, second: 9 });
  await live(site.year, 13 * HOUR);
  site.save({ vault: 1, second: 1 });
  await live(site.year, HOUR);
}

const EVENTS: Readonly<Record<string, (site: Site) => Promise<void> | void>> = {
  'the policies change': (site) => site.save(pickPolicies(site.year)),
  'the policies change twice in a day': async (site) => {
    site.save(pickPolicies(site.year));
    await live(site.year, 20 * HOUR);
    site.save(pickPolicies(site.year));
  },
  'the policies are lengthened while a backup runs': async (site) => {
    await liveToNextSlot(site.year, 5 * SECOND);
    site.save({ vault: site.settings.vault + 3, second: site.settings.second + 3 });
  },
  'the policies are lengthened between two deletions': async (site) => {
    await fillAndShorten(site);
    site.afterDeletion = () => site.save({ vault: 7, second: 9 });
    await live(site.year, DAY + 7 * HOUR);
    if (site.afterDeletion !== undefined) site.year.fail(FOLLOWS, 'the shorter policy has deleted nothing');
  },
  'a recipient is replaced just before a backup': async (site) => {
    const { year } = site;
    await liveToNextSlot(year, INTERVAL - 3 * SECOND);
    const before = site.listBackups().length;
    site.save({ recipient: year.makeKey() });
    await live(year, 2 * HOUR);

    const manifest = year.vault.get(site.listBackups()[before]?.key ?? '')?.bytes ?? [];
    if (!Buffer.from(manifest).includes(site.settings.recipient)) year.fail(FOLLOWS, 'the new key opens no backup');
  },
  'a save stalls before its last line': async (site) => {
    await liveToNextSlot(site.year, 56 * SECOND);
    const own = JSON.stringify({ keepLast: 1 });
    site.saveUnusable(site.format({ ...site.settings, second: 1 }).replace(/retention: .*\n$/, `retention: ${own}\n`));
    await site.year.pass(8 * SECOND);
    site.saveUnusable(site.format(site.settings).replace(/retention: .*\n$/, ''));
    await site.year.pass(90 * SECOND);
    site.save({});
  },
  'the config is invalid': (site) => expectRefusal(site, `${site.text}retension: {}\n`),
  'the config names another vault': (site) =>
    expectRefusal(site, site.format(site.settings, { vault: { folder: 'other' } })),
  'the config needs a new secret': (site) =>
    expectRefusal(site, site.format(site.settings, { notify: { pagerDuty: { routingKey: { env: 'KEY' } } } })),
  'a shorter policy is applied by prune': async (site) => {
    await fillAndShorten(site);
    site.replaced = [];
    await runCommand(site.year, (ctx) => pruneBackups(ctx, {}));
    const problems = await site.year.scheduler.listProblems();
    if (problems.some(({ alarm }) => alarm === 'POLICY_SHORTENED')) site.year.fail(FOLLOWS, 'prune ends no wait');
    await live(site.year, 7 * HOUR);
    expectApplied(site);
  },
  'a shorter policy is applied by a restart': async (site) => {
    await fillAndShorten(site);
    await site.year.scheduler.stop();
    site.replaced = [];
    await site.year.scheduler.start();
    await live(site.year, HOUR);
    expectApplied(site);
  },
};

/** Safeguards may keep two more: the newest backup for earlier recipients, and the newest that was read. */
function expectApplied(site: Site): void {
  for (const role of ROLES) {
    const { length } = site.listStored(role);
    const kept = Math.max(site.settings.vault, site.settings[role]);
    if (length > kept + 2) site.year.fail(FOLLOWS, `the ${role} has ${length} backups, and keeps ${kept}`);
  }
}

async function play(site: Site): Promise<void> {
  const { year } = site;
  const events = Object.entries(EVENTS);
  await year.scheduler.start();
  await live(year, 2 * DAY);

  while (events.length > 0) {
    for (const [name, event] of events.splice(year.random.below(events.length), 1)) {
      year.log(name);
      await event(site);
      await live(year, (1 + year.random.below(12)) * HOUR);
      if (site.violation !== undefined) year.fail(...site.violation);
    }
  }

  year.log('nothing changes for two days');
  await live(year, 2 * DAY);
  await liveToNextSlot(year, HOUR);
  if (site.violation !== undefined) year.fail(...site.violation);

  expectApplied(site);
  // Only the operator can confirm the new recipient's key.
  const raised = [...year.alarms.keys()].filter((alarm) => !alarm.endsWith('KEY_UNCONFIRMED'));
  if (raised.length > 0) year.fail(FOLLOWS, `${raised.join(', ')} is still raised`);
  if (year.dumpTimes.length !== year.components.length * site.listBackups().length)
    year.fail(FOLLOWS, 'an edit has interrupted a backup');
}

export async function runConfigEdits(
  ...scenario: [seed: number, counts: Record<string, number>, isVerbose: boolean]
): Promise<Failure | undefined> {
  const year = new Year(scenario, 'a validator under serve', createServe, { hasSecondVault: true });
  year.dumpMs = 30 * SECOND;
  const site = new Site(year);
  for (const role of ROLES) watchDeletions(site, role);

  const undo = [
    installYearPorts(year),
    replaceFunction(findWritingProcess, () => async () => undefined),
    replaceFunction(
      createReceivers,
      (usual) => (ctx) =>
        usual(ctx).map(([key, receiver]) => {
          const send: typeof receiver.send = (notification, ...rest) => {
            const { alarm, state } = notification;
            if (alarm === 'POLICY_SHORTENED' && state === 'raised') site.notifiedAt.push(year.trueTime);
            return receiver.send(notification, ...rest);
          };
          return [key, { ...receiver, send }];
        }),
    ),
  ];

  try {
    await play(site);
    return undefined;
  } catch (error) {
    return toFailure(scenario[0], year, error);
  } finally {
    for (const each of undo.toReversed()) each();
  }
}
