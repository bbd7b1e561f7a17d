import { defineNote, defineNoteFamily, FLAG, flagWrittenAs, NUMBER, TEXT, TIME } from './define.ts';

// The notes that last only until the open step ends. The workflow stores them in the loop's checkpoint.

/** By the name of a wait: when the step first reached it. */
export const WAIT_BEGAN_AT = defineNoteFamily('since ', TIME);

/** By step or condition: when its wait times out, in milliseconds on the runner's clock. */
export const DEADLINE_MS = defineNoteFamily('deadline ', NUMBER);

/** By step or condition: its progress, as one text. A change moves the deadline. */
export const LAST_PROGRESS = defineNoteFamily('progress ', TEXT);

/** Set while the step holds the backup that it reads. */
export const HOLD_PLACED = defineNote('hold', flagWrittenAs('placed'));

/** By slot: the ARN of the execution that takes the backup. */
export const BACKUP_EXECUTION = defineNoteFamily('execution ', TEXT);

/** By identifier in RDS: its master user has got the password. */
export const PASSWORD_SET = defineNoteFamily('password ', flagWrittenAs('set'));

/** Set once a rename has had to wait for RDS's first backup of a restored database. */
export const FIRST_BACKUP_SEEN = defineNote('first backup', flagWrittenAs('seen'));

/** By identifier in RDS: RDS has finished its first backup of it. */
export const FIRST_BACKUP_ENDED = defineNoteFamily('backed up ', FLAG);
