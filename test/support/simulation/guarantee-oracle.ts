import { CHAIN, HOUR, MINUTE, VALIDATOR } from './simulation.ts';
import type { Store } from './store.ts';
import type { Year } from './year.ts';

// This file imports nothing from the product. Its figures are those of docs/one-machine/watch.md, for a backup every 6 hours.
const LOSS_LIMIT = 9 * HOUR;
const MAX_DELAY = 24 * HOUR;
/** The 15 minutes of a retry, and the 20 that CloudWatch may need. */
export const ALARM_TIME = 35 * MINUTE;

const MEMBER_LAG = 6 * HOUR;
const ARCHIVER_LAG = 15 * MINUTE;
/** One backup may still find the last blocks, and the next one finds none. */
const HALT_FOUND = 12 * HOUR;

const IN_TIME = 'a loss is reported within the bound';
const STAYS_OPEN = 'no alarm is resolved while its problem lasts';
const NOT_EARLY = 'nobody is paged within the loss limit';

/** Compares what the receiver has accepted with what could really be restored. */
export class GuaranteeOracle {
  readonly #year: Year;
  maintenanceEndsAt = 0;
  #hasPaged = false;

  constructor(year: Year) {
    this.#year = year;
  }

  /** When the newest event that a store can restore exceeds the loss limit. */
  #getOverdueTime(store: Store): number {
    const year = this.#year;
    const eventTimes = year
      .listBackups(store, VALIDATOR)
      .filter((backup) => year.hasData(store, backup) && !backup.files.some((file) => year.emptyDumps.has(file)))
      .map(({ capture }) => capture?.events.at(-1) ?? 0);
    return Math.max(year.startedAt, ...eventTimes) + LOSS_LIMIT;
  }

  get #isPageOpen(): boolean {
    return [...this.#year.alarms.values()].includes('page');
  }

  /** Whether the receiver lacks an alarm that it must have within `ALARM_TIME`. */
  findMissingAlarm(): string | undefined {
    const { trueTime, vault, second, setup, alarms } = this.#year;
    const overdueAt = this.#getOverdueTime(vault);
    const deadline = Math.min(Math.max(overdueAt, this.maintenanceEndsAt), overdueAt + MAX_DELAY - ALARM_TIME);
    if (trueTime > deadline && !this.#isPageOpen) return 'a page';
    const isCopyOverdue = setup.hasSecondVault && trueTime > this.#getOverdueTime(second) && trueTime < overdueAt;
    const { chainHaltedAt = Infinity, archiverHungAt = Infinity } = this.#year;
    const due = [
      isCopyOverdue && /SECOND_VAULT_BEHIND$/,
      trueTime > chainHaltedAt + HALT_FOUND && /CHAIN_HALTED$/,
      trueTime > archiverHungAt + ARCHIVER_LAG && /ARCHIVE_STALLED$/,
      ...this.#listLaggingMembers().map(
        (member) => new RegExp(`^${member} (MEMBER_LAGS|MEMBER_SUSPENDED|BACKFILL_STALLED)$`),
      ),
    ];
    return due.filter((alarm) => alarm !== false).find((alarm) => ![...alarms.keys()].some((name) => alarm.test(name)))
      ?.source;
  }

  #listLaggingMembers(): string[] {
    const year = this.#year;
    const old = year.listBackups(year.vault, CHAIN).filter(({ trueTime }) => trueTime + MEMBER_LAG < year.trueTime);
    return [...year.members].flatMap(([name, { store }]) =>
      old.every((each) => year.hasFiles(store, each)) ? [] : name,
    );
  }

  async expectDueAlarms(): Promise<void> {
    const year = this.#year;
    for (let waited = 0; this.findMissingAlarm() !== undefined; waited += 5 * MINUTE) {
      if (waited >= ALARM_TIME) year.fail(IN_TIME, `the receiver has not accepted ${this.findMissingAlarm()}`);
      await year.pass(5 * MINUTE);
    }
  }

  /** `lasting`: the alarms whose cause has been present all the time. */
  assertNothingResolved(lasting: readonly string[]): void {
    const year = this.#year;
    const isOverdue = year.trueTime > this.#getOverdueTime(year.vault);
    const names = isOverdue && this.#hasPaged ? [...lasting, 'RPO_EXCEEDED'] : lasting;
    const resolved = year.resolved.splice(0).find((alarm) => names.some((name) => alarm.endsWith(name)));
    if (resolved !== undefined) year.fail(STAYS_OPEN, `${resolved} was resolved`);
    if (isOverdue && this.#hasPaged && !this.#isPageOpen) year.fail(STAYS_OPEN, 'the last page was resolved');
    this.#hasPaged = isOverdue && this.#isPageOpen;
  }

  assertNoEarlyPage(): void {
    const year = this.#year;
    const page = year.calls.splice(0).find(({ level }) => level === 'page');
    if (page !== undefined && year.trueTime < this.#getOverdueTime(year.vault))
      year.fail(NOT_EARLY, `${page.alarm}: ${page.what}`);
  }
}
