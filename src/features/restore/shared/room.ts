import { defineError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';

/** The id with which a person overrules the estimate: a restored database has none of the old one's dead rows. */
export const ROOM_CONDITION = 'room';

/** What `--accept` names for the same, also in `restore apply`. */
export const LOW_DISK = 'low-disk';

export const NoRoomToRestore = defineError(
  'NoRoomToRestore',
  'refused',
  (where: string, { free, needed }: Record<'free' | 'needed', number>, removeCommand?: string) => [
    `the disk of ${where} has ${formatBytes(free)} free, and the restore needs about ${formatBytes(needed)}`,
    `Free some space${removeCommand === undefined ? '' : ` (\`${removeCommand}\` drops unfinished copies)`}, and run this again. docs/one-machine/recover.md has the way on for a disk that cannot hold both databases. If you know that it fits, add --done ${ROOM_CONDITION}.`,
  ],
);
