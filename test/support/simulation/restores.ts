import type { Reading } from '#core/sets/positions.ts';
import { startDrillServer } from '#features/restore/drill/servers.ts';
import { parseReadingOrThrow } from '#features/restore/shared/reading.ts';
import {
  createAgeDecryption,
  createAgeEncryption,
  generateAgeIdentity,
  listAgeRecipients,
  WrongIdentity,
} from '#io/crypto/age.ts';
import { createRestoreRejectedError } from '#io/postgres/failures.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { isOtherProcessTesting, removeAbandonedTestFolders, withTestFolder } from '#local/disk/test-folder.ts';
import { pause } from '#local/timers.ts';
import { collect } from '../bytes.ts';
import { replaceFunction } from './replace-function.ts';
import { toKey } from './simulation.ts';

/** The content of a simulated dump. */
export interface ToyDump {
  readonly reading: Reading;
  readonly loads: boolean;
  readonly takenAt: number;
}

/**
 * Stands in for age and PostgreSQL. An encrypted file is a line of recipients before the data. A key is its own
 * recipient, and the name of its file.
 */
export function installRestores(): void {
  replaceFunction(createAgeEncryption, () => (recipients) => ({
    encoding: 'age',
    recipients,
    filter: () =>
      async function* (source) {
        yield Buffer.concat([Buffer.from(`${recipients.join(' ')}\n`), await collect(source)]);
      },
  }));
  replaceFunction(
    createAgeDecryption,
    () => (identity) =>
      async function* (source) {
        const bytes = await collect(source);
        const end = bytes.indexOf('\n');
        if (!bytes.subarray(0, end).includes(identity)) throw new WrongIdentity(1);
        yield bytes.subarray(end + 1);
      },
  );
  replaceFunction(listAgeRecipients, () => async (identity) => [identity]);
  replaceFunction(generateAgeIdentity, () => async () => ({ identity: toKey(0), recipient: toKey(0) }));
  replaceFunction(
    readTextFile,
    () => async (path) => /age1\w+$/.exec(path)?.[0] ?? Promise.reject(new Error('no file')),
  );

  replaceFunction(
    withTestFolder,
    () =>
      ({ signal }, work) =>
        work('/test', signal),
  );
  replaceFunction(removeAbandonedTestFolders, () => async () => []);
  replaceFunction(isOtherProcessTesting, () => async () => false);
  replaceFunction(parseReadingOrThrow, () => (_component, _role, facts) => facts as unknown as Reading);
  replaceFunction(startDrillServer, () => async ({ signal }) => {
    let dump: ToyDump | undefined;
    return {
      title: 'a toy server',
      restore: async (_database, _content, open) => {
        dump = JSON.parse((await collect(open())).toString()) as ToyDump;
        await pause(1, signal);
        if (!dump.loads) throw createRestoreRejectedError({ code: '42704', why: 'a type does not exist' });
        return undefined;
      },
      queryFacts: async () => dump?.reading as never,
      getLogin: () => undefined,
      stop: async () => {},
    };
  });
}
