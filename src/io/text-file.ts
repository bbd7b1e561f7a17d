import { readFile } from 'node:fs/promises';
import { decodeText } from '../core/decode-text.ts';

/** Reads a text file from a person, in any of the encodings of `decodeText`. */
export const readTextFile = async (path: string): Promise<string> => decodeText(await readFile(path));
