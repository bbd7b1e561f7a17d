import { writeFile } from 'node:fs/promises';
import { defineError, getErrorCode } from '../../core/errors.ts';

export const FileExists = defineError('FileExists', 'usage');
export const FileNotWritten = defineError('FileNotWritten', 'external');

/** Writes a file that only its owner may read, and never overwrites one. Rejects with `FileExists` or `FileNotWritten`. */
export async function writeNewFile(path: string, text: string | Uint8Array): Promise<void> {
  await writeFile(path, text, { flag: 'wx', mode: 0o600 }).catch((cause: unknown) => {
    if (getErrorCode(cause) === 'EEXIST') {
      throw new FileExists(`${path} exists; it was left as it is`, 'Name another file with --out, or remove this one.');
    }
    throw new FileNotWritten(`${path} cannot be written`, 'Name another file with --out.', { cause });
  });
}
