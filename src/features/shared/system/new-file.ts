import { defineError, getErrorCode } from '#core/errors.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { createFile } from '#io/system/replace-file.ts';

export const FileExists = defineError('FileExists', 'usage');
export const FileNotWritten = defineError('FileNotWritten', 'external');

/** Writes a file that only its owner may read, and never overwrites one. Rejects with `FileExists` or `FileNotWritten`. */
export async function writeNewFile(path: string, text: string | Uint8Array): Promise<void> {
  await createFile(path, text, 0o600).catch((cause: unknown) => {
    if (getErrorCode(cause) === 'EEXIST') {
      throw new FileExists(`${path} exists; it was left as it is`, 'Name another file with --out, or remove this one.');
    }
    throw new FileNotWritten(
      `${path} cannot be written`,
      getWriteRemedy(cause, 'Create its folder, or name another file with --out.'),
      {
        cause,
      },
    );
  });
}
