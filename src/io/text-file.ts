import { readFile } from 'node:fs/promises';
import { decodeText } from '../core/decode-text.ts';

/** Reads a user-supplied text file, in any of the encodings that `decodeText` supports. */
export const readTextFile = async (path: string): Promise<string> => decodeText(await readFile(path));
