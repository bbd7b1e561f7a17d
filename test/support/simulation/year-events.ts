import type { AlarmLevel } from '#core/alarms/alarms.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { announceMaintenance, endMaintenance } from '#features/backup/maintenance.ts';
import { runDrill } from '#features/restore/drill/run-drill.ts';
import { rehearseOnNewMachine } from '#features/shared/requests/rehearsal.ts';
import { HostUnreachable } from '#io/http/http-errors.ts';
import { CredentialsRefused } from '#io/http/oauth.ts';
import { DatabaseUnavailable, DumpGaveWay, WrongPassword } from '#io/postgres/errors.ts';
import { KeysNotGivenOut } from '#protocols/canton/splice/identities-errors.ts';
import { INTERVAL } from './config.ts';
import { runCheckedCommand } from './operator.ts';
import { HOUR, MINUTE, SEQUENCER, toKey, VALIDATOR } from './simulation.ts';
import { IDENTITIES_URL, type Year } from './year.ts';
import { SPARE_KEY } from './year-ports.ts';

export const QUIET = 'nobody is called for nothing';
export const CATCHES_UP = 'a missing backup is taken by itself';
export const HARMLESS = 'planned work is left alone';
export const TOLD = 'real trouble is reported in time';
export const REMEDY = 'a printed remedy ends its finding';

/** From docs/one-machine/watch.md: the loss limit, and how long an alarm may take, with CloudWatch's three periods. */
const MAX_LOSS = 1.5 * INTERVAL;
const ALARM_TIME = 35 * MINUTE;

export interface YearEvent {
  /** The loudest alarm that is right. Default: none. */
  readonly mayCall?: AlarmLevel;
  /** Whether the alarms end only by their remedies. */
  readonly needsRemedy?: true;
  readonly appliesTo?: (year: Year) => boolean;
  run(year: Year): Promise<unknown>;
}

const isServed = ({ kind }: Year) => kind !== 'a validator on AWS';
const isSplice = (year: Year) => year.isSplice;
const UNREACHABLE = new HostUnreachable(IDENTITIES_URL, 'ECONNREFUSED');

function stopNode(year: Year): void {
  year.databaseError = new DatabaseUnavailable('the database does not answer', 'Start it.');
  year.identitiesError = UNREACHABLE;
  year.idle.add(VALIDATOR);
}

function startNode(year: Year): void {
  year.databaseError = year.identitiesError = undefined;
  year.idle.delete(VALIDATOR);
  year.advanceTime(0);
}

/** Goes on until `ms` before a scheduled backup. Just before it, an outage does the most harm. */
async function approachSlot(year: Year, ms = MINUTE): Promise<void> {
  const getRest = () => INTERVAL - (year.trueTime % INTERVAL);
  if (getRest() < ms + MINUTE) await year.pass(getRest() + MINUTE);
  year.machine.skip(getRest() - ms - MINUTE);
  await year.pass(MINUTE);
}

async function restartScheduler({ scheduler }: Year): Promise<void> {
  await scheduler.stop();
  await scheduler.start();
}

function readNewest(year: Year, node = VALIDATOR): Manifest | undefined {
  const { bytes } = year.vault.get(year.listBackups(year.vault, node).at(-1)?.key ?? '') ?? {};
  return bytes && (JSON.parse(Buffer.from(bytes).toString()) as Manifest);
}

/** Expects a whole backup, within the time that the scheduler promises. */
export async function expectBackup(year: Year, since = year.trueTime): Promise<void> {
  await year.pass(year.scheduler.catchUpMs);
  const newest = readNewest(year);
  if (newest === undefined || Date.parse(newest.sealedAt) < since) year.fail(CATCHES_UP, 'no backup was taken');
  if (getIdentitiesState(newest)?.state === 'missing') year.fail(CATCHES_UP, 'the backup lacks the identities');
  if (newest.reason !== 'schedule') year.fail(CATCHES_UP, `the backup has the reason ${newest.reason}`);
}

/** The validator's newest backup fits only with a later one of its sequencer. */
async function expectSequencerToFollow(year: Year): Promise<void> {
  await year.pass(MINUTE);
  const [own = '', source = ''] = [VALIDATOR, SEQUENCER].map((node) => readNewest(year, node)?.sealedAt);
  if (!year.isSplice && source < own) year.fail(CATCHES_UP, 'the sequencer does not follow its reader');
}

async function expectCall(year: Year, level: AlarmLevel, deadline: number): Promise<void> {
  const isCalled = () => [...year.alarms.values()].some((each) => each === level || each === 'page');
  while (!isCalled() && year.trueTime < deadline) await year.pass(5 * MINUTE);
  if (!isCalled()) year.fail(TOLD, `no alarm of the level ${level} is raised`);
}

const expectPageAtLimit = (year: Year) =>
  expectCall(year, 'page', Date.parse(readNewest(year)?.sealedAt ?? '') + MAX_LOSS + ALARM_TIME);

const announce = (year: Year, ms: number) =>
  runCheckedCommand(year, `nodes maintenance --for ${ms / HOUR}h`, (ctx) =>
    announceMaintenance(ctx, { nodes: [VALIDATOR], reason: 'upgrade', for: ms / 1000 }),
  );

const giveWay = (times: number) =>
  Array.from({ length: times }, () => new DumpGaveWay('the node waits for our lock', 'It is tried again.'));

/** The events of an ordinary year, and the trouble that must not be lost among them. */
export const YEAR_EVENTS: Readonly<Record<string, YearEvent>> = {
  'the node restarts at its slot': {
    run: async (year) => {
      await approachSlot(year);
      stopNode(year);
      await year.pass((2 + year.random.below(8)) * MINUTE);
      startNode(year);
      await expectBackup(year);
    },
  },
  'the validator app alone is down at its slot': {
    appliesTo: isSplice,
    run: async (year) => {
      await approachSlot(year);
      year.identitiesError = UNREACHABLE;
      await year.pass(year.random.one([5, 40, 100]) * MINUTE);
      year.identitiesError = undefined;
      await expectBackup(year);
    },
  },
  'the node is down for up to two hours, unannounced': {
    mayCall: 'notify',
    run: async (year) => {
      await approachSlot(year);
      stopNode(year);
      await year.pass((30 + year.random.below(90)) * MINUTE);
      startNode(year);
      await expectBackup(year);
    },
  },
  'the validator is cut off from its network until after its slot': {
    appliesTo: (year) => isServed(year) && year.isSplice,
    run: async (year) => {
      await approachSlot(year, 3 * HOUR);
      year.idle.add(VALIDATOR);
      await approachSlot(year);
      await year.pass((2 + year.random.below(60)) * MINUTE);
      startNode(year);
      await expectBackup(year);
    },
  },
  'the machine reboots, and its database comes late': {
    appliesTo: isServed,
    run: async (year) => {
      await approachSlot(year);
      stopNode(year);
      year.boot();
      await year.pass((2 + year.random.below(30)) * MINUTE);
      await year.scheduler.start();
      await year.pass(year.random.one([10_000, 3 * MINUTE]));
      startNode(year);
      await expectBackup(year);
    },
  },
  'Ledgerhold is upgraded': { run: restartScheduler },
  'the node is upgraded in announced maintenance': {
    run: async (year) => {
      // The longer one goes beyond the loss limit.
      const ms = year.random.one([1, 4, 4]) * HOUR;
      if (ms > HOUR) await approachSlot(year, 5 * MINUTE);
      const endsEarly = year.random.chance(0.5);
      await announce(year, ms);
      const dumps = year.dumpTimes.length;
      stopNode(year);
      await year.pass(ms - (endsEarly ? 30 : 2) * MINUTE);
      startNode(year);
      await year.pass(MINUTE);
      if (year.dumpTimes.length > dumps) year.fail(HARMLESS, 'a dump began during the maintenance');
      if (endsEarly) await runCheckedCommand(year, 'nodes end-maintenance', (ctx) => endMaintenance(ctx, []));
      else await year.pass(MINUTE - 1000);
      await expectBackup(year);
    },
  },
  'a dump gives way to a migration': {
    run: async (year) => {
      await approachSlot(year);
      year.dumpErrors = giveWay(1);
      await year.pass(MINUTE + 1000);
      await expectBackup(year);
    },
  },
  'the config names another address, or one more database': {
    run: async (year) => {
      const n = year.logLines.length;
      year.editConfig(year.random.chance(0.5) ? { host: `db-${n}.invalid` } : { apps: [`app-${n}`] });
      await year.scheduler.stop();
      const started = year.trueTime;
      await year.scheduler.start();
      await expectBackup(year, started);
      await expectSequencerToFollow(year);
    },
  },
  'a DAR is uploaded': {
    appliesTo: isServed,
    run: async (year) => {
      year.packages.push(`b${year.packages.length}=app-${year.packages.length}`);
      await expectBackup(year);
      await expectSequencerToFollow(year);
    },
  },
  'the OAuth secret is rotated, and the new one comes an hour late': {
    appliesTo: isSplice,
    mayCall: 'notify',
    run: async (year) => {
      await approachSlot(year);
      year.identitiesError = new CredentialsRefused('invalid_client');
      await year.pass(HOUR);
      year.identitiesError = undefined;
      await restartScheduler(year);
    },
  },
  'the participant no longer gives out its keys': {
    appliesTo: isSplice,
    run: async (year) => {
      await approachSlot(year);
      year.identitiesError = new KeysNotGivenOut(IDENTITIES_URL, 400);
      await year.pass(HOUR);
      year.identitiesError = undefined;
    },
  },
  'somebody rehearses on a spare machine': {
    run: async (year) => {
      const { config, configChangedAt, vault } = year;
      const earlier = vault.listKeys('keys/').flatMap((key) => /[0-9a-f]{64}/.exec(key) ?? []);
      await year.scheduler.stop();
      const { version } = vault;
      year.editConfig({}, { keyFile: SPARE_KEY, earlier });
      const tested = await runCheckedCommand(year, 'restore test', async (ctx) =>
        runDrill(await rehearseOnNewMachine(ctx), { node: VALIDATOR, identity: toKey(1) }),
      );
      if (tested === undefined) year.fail(HARMLESS, 'the rehearsal did not run');
      if (vault.version !== version) year.fail(HARMLESS, 'the rehearsal has written to the vault');
      Object.assign(year, { config, configChangedAt });
      await year.scheduler.start();
    },
  },

  'the database’s password is rotated, and nobody tells Ledgerhold': {
    mayCall: 'notify',
    needsRemedy: true,
    run: async (year) => {
      await approachSlot(year);
      year.databaseError = new WrongPassword('the password is wrong', 'Correct it.');
      await expectCall(year, 'notify', year.trueTime + ALARM_TIME);
      year.databaseError = undefined;
      await restartScheduler(year);
    },
  },
  'the node stays down': {
    mayCall: 'page',
    run: async (year) => {
      await approachSlot(year, 5 * MINUTE);
      if (year.random.chance(0.5)) await announce(year, HOUR);
      stopNode(year);
      await expectPageAtLimit(year);
      startNode(year);
      await expectBackup(year);
    },
  },
  'every dump has to give way': {
    mayCall: 'page',
    needsRemedy: true,
    run: async (year) => {
      await approachSlot(year);
      year.dumpErrors = giveWay(100);
      await expectPageAtLimit(year);
      year.dumpErrors = [];
    },
  },
  'a file of the newest backup is deleted during maintenance': {
    mayCall: 'page',
    needsRemedy: true,
    run: async (year) => {
      await announce(year, HOUR);
      const { vault } = year;
      const key = year.listBackups(vault, VALIDATOR).at(-1)?.files.at(-1) ?? '';
      const entry = vault.get(key);
      if (entry !== undefined && vault.delete(key)) year.deleted.push({ store: vault, key, entry });
      await expectCall(year, 'page', year.trueTime + ALARM_TIME);
      await runCheckedCommand(year, 'nodes end-maintenance', (ctx) => endMaintenance(ctx, []));
    },
  },
  'the config is pointed at an old copy of the database': {
    mayCall: 'page',
    needsRemedy: true,
    run: async (year) => {
      await approachSlot(year);
      await year.pass(10 * MINUTE);
      const { seq } = readNewest(year) ?? {};
      const events = year.getEvents(VALIDATOR);
      year.rolledBack.set(VALIDATOR, events);
      year.databases.set(VALIDATOR, events.slice(0, -2));
      year.editConfig({ host: `copy-${year.logLines.length}.invalid` });
      await restartScheduler(year);
      await expectCall(year, 'page', year.trueTime + ALARM_TIME);
      if (readNewest(year)?.seq !== seq) year.fail(TOLD, 'an extra backup has covered up the loss');
    },
  },
};
