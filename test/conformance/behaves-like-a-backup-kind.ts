import { expect, test } from '@jest/globals';
import type { Recovery } from '#core/checks/findings.ts';
import type { LedgerholdError } from '#core/errors.ts';

/** Causes a fault, and resolves to what undoes it. */
export type Sabotage = () => Promise<() => Promise<unknown>>;

/** A node whose data is of one kind of backup, with `keepLast: 1` and an empty vault. */
export interface KindSite {
  /** Takes backup 1, then at least one more that does not build on it. Resolves to the number of the newest. */
  takeBackups(): Promise<number>;
  /** Does what finds faults without a person: reads all that can be read, and records it. */
  readBack(): Promise<unknown>;
  readRecovery(): Promise<Recovery | undefined>;
  /** The number of the backup that each kind of plan takes. */
  plan(): Promise<readonly number[]>;
  /** The numbers of the backups that retention would delete. */
  listExpiring(): Promise<readonly number[]>;
  /** Each leaves our manifests, receipts and references alone, and spoils all backups but the first. */
  readonly faults: Readonly<Record<string, Sabotage>>;
  /** Makes the place of the data stop answering. */
  readonly cutOff: Sabotage;
  /** Tries a backup from an empty source under the old name. The backup may fail. */
  backUpEmptySource(): Promise<unknown>;
}

/** What every kind of backup must do. It is one story, because real backups take seconds. */
export function behavesLikeABackupKind(
  title: string,
  { canBeRead }: { readonly canBeRead: boolean },
  open: () => KindSite | Promise<KindSite>,
): void {
  test(`${title}: after each fault, status and the plans name the next good backup, and retention spares it`, async () => {
    const site = await open();
    const expectAnswer = async (when: string, seq: number) => {
      await site.readBack();
      const { restorable, backup, read } = (await site.readRecovery()) ?? {};
      const plans = new Set(await site.plan());
      const expiring = await site.listExpiring();
      expect({ when, restorable, backup, read: read?.state, plans, expiring }).toEqual({
        when,
        restorable: 'yes',
        backup: expect.stringMatching(`/${seq}$`),
        read: canBeRead ? 'good' : 'never',
        plans: new Set([seq]),
        expiring: expect.not.arrayContaining([seq]),
      });
      return expiring;
    };
    const newest = await site.takeBackups();

    const reconnect = await site.cutOff();
    await site.readBack();
    const unseen = await site.readRecovery();
    expect(unseen?.restorable).not.toBe('yes');
    expect(unseen?.read?.state ?? 'never').toBe('never');
    expect(await site.listExpiring()).toEqual([]);
    await reconnect();
    // Nothing was recorded as damaged, or as read.
    expect(await site.readRecovery()).toMatchObject({
      backup: expect.stringMatching(`/${newest}$`),
      read: { state: 'never' },
    });

    for (const [name, cause] of Object.entries(site.faults)) {
      const undo = await cause();
      await expectAnswer(name, 1);
      await undo();
      expect(await expectAnswer(`undone: ${name}`, newest)).toContain(1);
    }
    await site.backUpEmptySource();
    await expectAnswer('the source is empty', newest);
  });
}

/** A chain or a replica: one history, of which each part builds on all before it. Nothing of it ever expires. */
export interface HistorySite
  extends Pick<KindSite, 'readBack' | 'readRecovery' | 'faults' | 'cutOff' | 'backUpEmptySource'>,
    AsyncDisposable {
  /** Resolves to the block or version that a restore would reach. */
  restore(): Promise<number>;
}

/** The same story for data that has no older backup to fall back on. */
export function behavesLikeAHistory(title: string, open: () => Promise<HistorySite>): void {
  test(`${title}: after each fault, status and a restore both refuse, until it is mended`, async () => {
    await using site = await open();
    const reconnect = await site.cutOff();
    await site.readBack();
    await reconnect();
    expect(await site.readRecovery()).toMatchObject({
      restorable: 'yes',
      read: { text: expect.stringMatching(/not .* yet$/) },
    });

    const end = await site.restore();
    const ask = async (when: string) => {
      await site.readBack();
      const { restorable, read } = (await site.readRecovery()) ?? {};
      return {
        when,
        restorable,
        read: read?.text,
        end: await site.restore().catch((error: LedgerholdError) => error.kind),
      };
    };
    const sound = { restorable: 'yes', read: expect.stringMatching(/ ago$/), end };
    for (const [when, cause] of Object.entries(site.faults)) {
      const undo = await cause();
      expect(await ask(when)).toMatchObject({ when, restorable: 'no', end: 'violation' });
      await undo();
      expect(await ask(when)).toEqual({ when, ...sound });
    }
    await site.backUpEmptySource();
    expect(await ask('the source is empty')).toMatchObject(sound);
  });
}
