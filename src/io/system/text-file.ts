import { open } from 'node:fs/promises';
import { MAX_TEXT_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { decodeText } from '#core/text/decode-text.ts';
import { FileTooLarge } from './file-errors.ts';

/** Reads a user-supplied text file, in any encoding that `decodeText` supports. Rejects with `FileTooLarge`. */
export async function readTextFile(path: string, maxBytes = MAX_TEXT_FILE_BYTES): Promise<string> {
  await using file = await open(path);
  if ((await file.stat()).size > maxBytes) throw new FileTooLarge(path, maxBytes);
  // A pipe or a device has no size, so the read has a limit too.
  const chunks = await Array.fromAsync<Buffer>(file.createReadStream({ end: maxBytes, autoClose: false }));
  if (chunks.reduce((sum, { length }) => sum + length, 0) > maxBytes) throw new FileTooLarge(path, maxBytes);
  return decodeText(Buffer.concat(chunks));
}
