import type * as z from 'zod';
import { StoredSettings } from '#core/chain/settings.ts';
import { RestoreEntry } from '#core/restore/restore-log.ts';
import { Takeover } from '#core/restore/takeover.ts';
import { Hold } from '#core/sets/hold.ts';
import { Rollback } from '#core/sets/rollback.ts';
import type { FolderOfKind } from '#core/storage/vault-folders.ts';
import { ScheduleRecord } from '#core/time/recorded-schedule.ts';

/** The fields that a node's numbered records have in common. */
export interface NodeRecord {
  readonly node: string;
  readonly n: number;
  readonly network?: string;
  readonly previous?: string | null;
  readonly signer?: string;
  readonly seq?: number;
  readonly set?: string | undefined;
  readonly manifest?: string | undefined;
}

/** The compiler asks for a schema for each new node log. Drills carry no number, and have their own verifier. */
export const NODE_RECORD_SCHEMAS: Record<Exclude<FolderOfKind<'node log'>, 'drills'>, z.ZodType<NodeRecord>> = {
  holds: Hold,
  settings: StoredSettings,
  restores: RestoreEntry,
  schedules: ScheduleRecord,
  rollbacks: Rollback,
  takeovers: Takeover,
};
