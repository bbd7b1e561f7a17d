import { CaptureFailed } from '#core/sets/receipts.ts';
import { queryRequiredValue, quoteLiteral } from './session.ts';
import type { Session } from './session-port.ts';

/*
 * SQL does not show links, mounts or devices, so the server's shell is asked. It runs in the data folder. Each answer is
 * undefined if this user may not run programs there, or the server cannot tell. The session cannot be used afterwards.
 */

/** Whether `pg_wal` is on the file system of the data folder. */
export const isLogOnDataVolume = (session: Session): Promise<boolean | undefined> =>
  askServerShell(session, 'a=$(stat -Lc %d .) && b=$(stat -Lc %d pg_wal) || exit 1; [ $a = $b ] || exit 42');

/**
 * Whether the data folder is on this EBS volume, and on no other disk. A Nitro instance shows a volume's id as the serial number
 * of its NVMe device. The script follows a partition to its disk, and LVM, RAID or encryption to the devices below.
 */
export function isDataOnEbsVolume(
  session: Session,
  volumeId: string,
  devices = '/sys/dev/block',
): Promise<boolean | undefined> {
  const script = [
    // One line for each disk at the bottom, also if it has no serial number.
    `serials() {
      if [ -e $1/partition ]; then serials $1/..
      elif [ -n "$(ls $1/slaves)" ]; then for d in $1/slaves/*; do serials $d; done
      else echo "disk:$(cat $1/device/serial)"; fi
    }`,
    'n=$(stat -Lc %d .) || exit 1',
    `device=${devices}/$((n >> 8 & 0xfff)):$((n & 0xff | n >> 12 & 0xfff00))`,
    'ids=$(serials $device 2>/dev/null | tr -d " -" | sort -u)',
    'case $ids in *disk:vol*) ;; *) exit 1 ;; esac',
    `[ "$ids" = disk:${volumeId.replace('-', '')} ] || exit 42`,
  ];
  return askServerShell(session, script.join('; '));
}

/** The script says yes with the exit code 0, and no with 42. */
async function askServerShell(session: Session, script: string): Promise<boolean | undefined> {
  if ((await queryRequiredValue(session, "SELECT pg_has_role('pg_execute_server_program', 'USAGE')")) !== 't')
    return undefined;
  try {
    await session.run(`COPY (SELECT WHERE false) TO PROGRAM ${quoteLiteral(script)}`);
    return true;
  } catch (error) {
    if (!(error instanceof CaptureFailed)) throw error;
    // Over TCP, the exit code is in the detail of the server's error, in the server's language.
    const { detail = error.message } = (error.cause ?? {}) as { readonly detail?: string };
    return /\b42$/m.test(detail) ? false : undefined;
  }
}
