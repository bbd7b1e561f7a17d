import * as z from 'zod';

/** A sentence of a plan. Programs read `code`, and people read `message`. A later release may add codes. */
export const PlanNotice = z.strictObject({ code: z.string(), message: z.string() });
export type PlanNotice = z.infer<typeof PlanNotice>;

/** What a person must know about a component before its restore. */
export type ComponentNoticeCode =
  | 'IDENTITY'
  | 'CHANGED_SINCE_BACKUP'
  | 'NAME_NOT_CONFIRMED'
  | 'PEER_HELP'
  | 'SYNCHRONIZER'
  // Only for a database in RDS
  | 'LOG_END'
  | 'BACKUP_AFTER_POINT'
  | 'SNAPSHOT_COPY'
  | 'SETTINGS_NOT_RESTORED'
  | 'NEW_NAME'
  | 'VERSION'
  | 'VERSION_RETIRED'
  | 'VERSION_CHANGE'
  | 'GROUP_CHANGE'
  | 'GROUP_DEFAULT'
  | 'GROUPS_NOT_CHECKED'
  | 'CLASS_CHANGE'
  | 'KEY_CHANGE'
  | 'KEY_NOT_CHECKED'
  | 'PASSWORD_OF_BACKUP'
  | 'PASSWORD_FROM_SECRET'
  | 'POSITIONS_NOT_CHECKED'
  | 'TIE_TASK'
  | 'TIES_NOT_CHECKED';

/** What a restore loses. */
export type LossCode =
  | 'SINCE_BACKUP'
  | 'SINCE_POINT'
  | 'LOCAL_CHANGES'
  | 'IDENTITIES'
  | 'COMPONENT_NOT_IN_BACKUP'
  | 'NEWER_BACKUPS'
  | 'BEFORE_ROLLBACK'
  | 'SURVIVING_DATABASES'
  | 'OTHER_DATABASES'
  | 'ARCHIVED_LOG'
  | 'ATTACHMENTS';

export interface ComponentNotice extends PlanNotice {
  readonly code: ComponentNoticeCode;
}

export interface Loss extends PlanNotice {
  readonly code: LossCode;
}

export const toNotices = (code: ComponentNoticeCode, messages: readonly string[]): ComponentNotice[] =>
  messages.map((message) => ({ code, message }));

export const toLosses = (code: LossCode, messages: readonly string[]): Loss[] =>
  messages.map((message) => ({ code, message }));

export const listMessages = (notices: readonly PlanNotice[]): string[] => notices.map(({ message }) => message);

/** Keeps the first of those that say the same. */
export const omitRepeats = (notices: readonly PlanNotice[]): PlanNotice[] =>
  notices.filter(({ message }, index) => notices.findIndex((each) => each.message === message) === index);
